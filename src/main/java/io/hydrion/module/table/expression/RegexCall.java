package io.hydrion.module.table.expression;

import com.google.re2j.Matcher;
import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.util.Bytes;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Evaluates the SQL regular expression functions with RE2/J, adding the time and memory limits that
 * the library lacks.
 *
 * <p>SQL needs groups, which {@code Regex} lacks. Without the limits, {@code
 * ((a{1000}){1000}){1000}} exhausts a heap of 500 MB in RE2/J 1.8.
 */
final class RegexCall extends Evaluator {
  /** The maximum length of a regular expression after expanding its counted repetitions. */
  private static final int SIZE_MAX = 2000;

  /**
   * The worst-case memory of a compiled pattern per pattern character. For example, {@code \pL}
   * expands to 600 ranges.
   */
  private static final int BYTES_PER_CHARACTER = 4096;

  /** The work charged for compiling one pattern character, in equivalent matching steps. */
  private static final int COMPILE_STEPS = 1000;

  private static final Pattern COUNT = Pattern.compile("(\\)|\\\\E)?\\{(?:\\d+,)?(\\d{1,4}),?\\}");
  private static final Pattern IGNORES_CASE = Pattern.compile("\\(\\?[a-zA-Z]*i");

  /**
   * Detects patterns that may include U+1C80 to U+1C88, even within a range. RE2/J loops forever
   * when case-folding those characters.
   */
  private static final Pattern MAY_NOT_FOLD =
      Pattern.compile("\\\\x\\{|[\\x{1c80}-\\x{1c88}]|-(\\\\[EQ]?)*[^\\x00-\\x{1c7f}]");

  private static final Pattern LAZY = Pattern.compile("(^|[^\\\\])[*+?}]\\?");

  /** Finds an alternative or two quantifiers, whose greediness PostgreSQL does not keep apart. */
  private static final Pattern QUANTIFIERS =
      Pattern.compile("(?s)\\||([*+}]|[^(*+?}]\\?).*([*+}]|[^(*+?}]\\?)");

  private record Compiled(String text, String options, Pattern pattern, int size) {}

  private final Function function;
  private final List<Evaluator> arguments;
  private @Nullable Compiled last;

  RegexCall(Function function, Type type, List<Evaluator> arguments) {
    super(type);
    this.function = function;
    this.arguments = arguments;
  }

  @Override
  public Vector evaluate(Batch batch) {
    Vector[] values = evaluateAll(arguments, batch);
    Scratch scratch = batch.scratch();
    ColumnBuilder to = new ColumnBuilder(type(), scratch.texts());
    long counted = 0;
    for (int row = 0; row < batch.size(); row++) {
      if (isAnyNull(values, row)) {
        to.appendNull();
        continue;
      }
      long characters = 0;
      for (Vector value : values) {
        characters += length(value, row);
      }
      long pattern = Math.min(SIZE_MAX, length(values[1], row));
      long needed = Character.BYTES * characters + pattern * BYTES_PER_CHARACTER;
      if (needed > counted) {
        scratch.texts().reserve(needed - counted);
        counted = needed;
      }
      compute(values, row, scratch, to);
    }
    return to.view();
  }

  private void compute(Vector[] values, int row, Scratch scratch, ColumnBuilder to) {
    String text = string(values[0], row);
    String options = string(values[values.length - 1], row);
    Compiled regex = compile(string(values[1], row), options, scratch);
    Matcher matcher = regex.pattern.matcher(new MeteredText(text, regex.size, scratch));
    scratch.spend(regex.size);
    if (function == Function.REGEXP_EXTRACT) {
      int group = group(matcher, values[2].longs()[row]);
      int start = to.view().pool().start(to.size());
      to.appendValue(Bytes.EMPTY);
      if (matcher.find()) {
        write(text, matcher.start(group), matcher.end(group), start, to);
      }
    } else if (function == Function.REGEXP_REPLACE) {
      replace(text, matcher, string(values[2], row), options, scratch, to);
    } else {
      boolean isMatch = function == Function.REGEXP_MATCHES ? matcher.find() : matcher.matches();
      to.append(isMatch ? 1L : 0L);
    }
  }

  private static boolean asksForRe2(String options) {
    return options.indexOf(Function.RE2_OPTION) >= 0;
  }

  private static String string(Vector values, int row) {
    int entry = values.entry(row);
    return new String(
        values.pool().bytes(),
        values.pool().start(entry),
        values.pool().length(entry),
        StandardCharsets.UTF_8);
  }

  private Compiled compile(String text, String options, Scratch scratch) {
    if (last != null && last.text.equals(text) && last.options.equals(options)) {
      return last;
    }
    int size = size(text);
    // The functions that PostgreSQL has follow its rules, and the others those of RE2.
    boolean isPosix =
        (function == Function.REGEXP_MATCHES || function == Function.REGEXP_REPLACE)
            && !asksForRe2(options);
    int flags = isPosix && !PostgresRegex.isMultiline(text) ? Pattern.DOTALL : 0;
    if (isPosix && function == Function.REGEXP_REPLACE) {
      boolean isLazy = LAZY.matcher(text).find();
      if (isLazy && QUANTIFIERS.matcher(text).find()) {
        throw SqlState.FEATURE_NOT_SUPPORTED.error(
            "REGEXP_REPLACE can't combine a non-greedy quantifier with | or another quantifier");
      }
      flags |= isLazy ? 0 : Pattern.LONGEST_MATCH;
    }
    for (int i = 0; i < options.length(); i++) {
      char option = options.charAt(i);
      if (option == 'i' || option == 's') {
        flags |= option == 'i' ? Pattern.CASE_INSENSITIVE : Pattern.DOTALL;
      } else if (option != Function.RE2_OPTION
          && (option != 'g' || function != Function.REGEXP_REPLACE)) {
        throw TableException.invalid("%s has no option '%s'", function, option);
      }
    }
    boolean ignoresCase = options.contains("i") || IGNORES_CASE.matcher(text).find();
    if (ignoresCase && MAY_NOT_FOLD.matcher(text).find()) {
      throw TableException.invalid(
          "a regular expression that ignores case can't have \\x{...}, or a range beyond U+1C7F");
    }
    scratch.spend((long) COMPILE_STEPS * size);
    try {
      String re2 = isPosix ? PostgresRegex.toRe2(text, ignoresCase) : text;
      last = new Compiled(text, options, Pattern.compile(re2, flags), size);
    } catch (PatternSyntaxException e) {
      throw TableException.invalid("invalid regular expression: %s", e.getDescription());
    }
    return last;
  }

  /**
   * Returns an upper bound for a pattern's expanded size. A repeated group is conservatively
   * assumed to span everything before it.
   */
  private static int size(String pattern) {
    long size = 1;
    int at = 0;
    Matcher count = COUNT.matcher(pattern);
    while (pattern.length() <= SIZE_MAX && size <= SIZE_MAX && count.find()) {
      int times = Math.max(1, Integer.parseInt(count.group(2)));
      size += count.start() - at;
      size = count.group(1) == null ? size + times : (size + 1) * times;
      at = count.end();
    }
    size += pattern.length() - at;
    if (size > SIZE_MAX) {
      throw TableException.invalid("the regular expression is too large");
    }
    return (int) size;
  }

  private static int group(Matcher matcher, long group) {
    if (group < 0 || group > matcher.groupCount()) {
      throw TableException.invalid("the regular expression has no group %d", group);
    }
    return (int) group;
  }

  private static void replace(
      String text, Matcher matcher, String by, String options, Scratch scratch, ColumnBuilder to) {
    int start = to.view().pool().start(to.size());
    to.appendValue(Bytes.EMPTY);
    boolean isGlobal = options.contains("g");
    int copied = 0;
    int previousEnd = -1;
    int from = 0;
    while (from <= text.length() && matcher.find(from)) {
      from = matcher.end();
      if (matcher.start() == from) {
        from += from < text.length() ? Character.charCount(text.codePointAt(from)) : 1;
      }
      if (matcher.end() == previousEnd && asksForRe2(options)) {
        continue; // RE2 skips an empty match that directly follows another match
      }
      previousEnd = matcher.end();
      write(text, copied, matcher.start(), start, to);
      scratch.spend(by.length());
      expand(by, text, matcher, start, to);
      copied = matcher.end();

      if (!isGlobal) {
        break;
      }
    }
    write(text, copied, text.length(), start, to);
  }

  /**
   * Adds a range of a text to the last string of a column, which begins at {@code start} in its
   * pool.
   */
  private static void write(String text, int from, int end, int start, ColumnBuilder to) {
    for (int at = from, next; at < end; at = next) {
      next = at + Math.min(end - at, TextCall.PIECE_LENGTH);
      next += next < end && Character.isLowSurrogate(text.charAt(next)) ? 1 : 0;
      byte[] bytes = Bytes.utf8(text.substring(at, next));
      TextCall.check((long) to.view().pool().start(to.size()) - start + bytes.length);
      to.extendLast(bytes, 0, bytes.length);
    }
  }

  /**
   * Writes the replacement for a regex match. In the replacement, a backslash and a digit refer to
   * a capture group, {@code \&} is the whole match, and two backslashes give one.
   */
  private static void expand(String by, String text, Matcher matcher, int start, ColumnBuilder to) {
    int from = 0;
    for (int at = by.indexOf('\\'); at >= 0; at = by.indexOf('\\', from)) {
      char next = at + 1 < by.length() ? by.charAt(at + 1) : ' ';
      if (next != '\\' && next != '&' && (next < '1' || next > '9')) {
        throw TableException.invalid(
            "in a replacement, a backslash is followed by 1 to 9, & or a backslash");
      }
      write(by, from, next == '\\' ? at + 1 : at, start, to);
      if (next != '\\') {
        int group = group(matcher, next == '&' ? 0 : next - '0');
        write(text, matcher.start(group), matcher.end(group), start, to);
      }
      from = at + 2;
    }
    write(by, from, by.length(), start, to);
  }

  /**
   * A CharSequence that charges work for each character read, so that a regex match can be
   * cancelled.
   */
  private record MeteredText(String text, int stepsPerCharacter, Scratch scratch)
      implements CharSequence {
    @Override
    public int length() {
      return text.length();
    }

    @Override
    public char charAt(int index) {
      scratch.spend(stepsPerCharacter);
      return text.charAt(index);
    }

    @Override
    public CharSequence subSequence(int start, int end) {
      return text.subSequence(start, end);
    }

    @Override
    public String toString() {
      return text;
    }
  }
}
