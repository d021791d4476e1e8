package io.hydrion.config;

import io.hydrion.util.Bytes;
import io.hydrion.util.io.ProcessStats;
import io.hydrion.util.text.CNumbers;
import io.hydrion.util.text.ConfigText;
import io.hydrion.util.text.QuotedWords;
import java.util.Collections;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/**
 * How the values of a directive are parsed, stored, shown and written back. The error messages are
 * Redis's own. A value is an immutable object whose class depends on the kind.
 */
abstract class Kind {

  /** Why a value is invalid; the message is for the user. */
  static final class BadValue extends Exception {
    private static final long serialVersionUID = 1L;

    BadValue(String message) {
      super(message, null, false, false);
    }
  }

  /** Receives the lines that CONFIG REWRITE writes to the file. */
  interface RewriteSink {
    /**
     * Replaces the next existing line for the directive {@code name} in the configuration file.
     *
     * @param force whether to append it if the file has no line of that name left
     */
    void line(String name, String line, boolean force);

    /** Removes the remaining lines of {@code name} from the file. */
    void drop(String name);
  }

  /**
   * Parses the arguments to a value.
   *
   * @param current the current value, which some kinds only modify
   */
  abstract Object parse(List<String> args, Object current) throws BadValue;

  /** The value as CONFIG GET shows it. */
  abstract String format(Object value);

  /** As {@link #format}, but in a form that means the same on any machine. */
  String formatPortably(Object value) {
    return format(value);
  }

  /** Describes the allowed values, for the manual. */
  String type() {
    return "text";
  }

  /** Whether the directive takes any number of arguments, or one that is split. */
  boolean multiArgument() {
    return false;
  }

  /** Whether the value is a list, which each line of a file extends. */
  boolean addsUp() {
    return false;
  }

  /** Whether CONFIG REWRITE must undo what included files have added to the value. */
  boolean overridesIncludes() {
    return false;
  }

  void rewrite(String name, Object value, Object byDefault, RewriteSink sink) {
    sink.line(name, name + " " + format(value), !value.equals(byDefault));
  }

  static String quote(String text) {
    return QuotedWords.quote(ConfigText.toByteString(text));
  }

  /**
   * Encodes the words of a {@linkplain #multiArgument list}, with one character per byte. As in
   * Redis, the loader splits a single argument a second time, so that one gets quotes of its own.
   */
  static List<String> arguments(List<?> words) {
    List<String> bytes =
        words.stream().map(word -> ConfigText.toByteString(word.toString())).toList();
    return bytes.size() == 1 ? List.of(QuotedWords.join(bytes)) : bytes;
  }

  /** The kind of a configuration statement, such as {@code include}, that has no stored value. */
  static final class Statement extends Kind {
    @Override
    Object parse(List<String> args, Object current) {
      throw new IllegalStateException("a statement has no value");
    }

    @Override
    String format(Object value) {
      return "";
    }

    @Override
    boolean multiArgument() {
      return true;
    }

    @Override
    void rewrite(String name, Object value, Object byDefault, RewriteSink sink) {}
  }

  /** yes or no, kept as a Boolean. */
  static final class Bool extends Kind {
    @Override
    Object parse(List<String> args, Object current) throws BadValue {
      String text = args.getFirst();
      if (text.equalsIgnoreCase("yes")) {
        return true;
      } else if (text.equalsIgnoreCase("no")) {
        return false;
      }
      throw new BadValue("argument must be 'yes' or 'no'");
    }

    @Override
    String format(Object value) {
      return (Boolean) value ? "yes" : "no";
    }

    @Override
    String type() {
      return "yes | no";
    }
  }

  /** The notation of a number. */
  enum Notation {
    DECIMAL("argument couldn't be parsed into an integer"),
    OCTAL("argument couldn't be parsed as an octal number"),
    MEMORY("argument must be a memory value"),
    MEMORY_OR_PERCENT("argument must be a memory or percent value");

    final String error;

    Notation(String error) {
      this.error = error;
    }
  }

  /** A number within bounds, stored as a Long; a percentage is stored as a negative number. */
  static final class Numeric extends Kind {
    private final Notation notation;
    private final boolean unsigned;
    private final long min;
    private final long max;
    private final long floor;
    private final long ceiling;

    Numeric(Notation notation, boolean unsigned, long min, long max) {
      this(notation, unsigned, min, max, Long.MIN_VALUE, Long.MAX_VALUE);
    }

    /** A number that must lie between min and max, and is then clamped to floor and ceiling. */
    Numeric(Notation notation, boolean unsigned, long min, long max, long floor, long ceiling) {
      this.notation = notation;
      this.unsigned = unsigned;
      this.min = min;
      this.max = max;
      this.floor = floor;
      this.ceiling = ceiling;
    }

    @Override
    Object parse(List<String> args, Object current) throws BadValue {
      OptionalLong value = read(args.getFirst());
      if (value.isEmpty()) {
        throw new BadValue(notation.error);
      }
      checkBounds(value.getAsLong());
      return unsigned ? value.getAsLong() : Math.clamp(value.getAsLong(), floor, ceiling);
    }

    private OptionalLong read(String text) {
      return switch (notation) {
        case DECIMAL -> CNumbers.parseLong(text);
        case OCTAL -> {
          CNumbers.Scanned scanned = CNumbers.scanLong(text, 8);
          yield scanned.whole() && !scanned.overflow()
              ? OptionalLong.of(scanned.value())
              : OptionalLong.empty();
        }
        case MEMORY -> CNumbers.parseMemory(text);
        case MEMORY_OR_PERCENT -> {
          OptionalLong bytes = CNumbers.parseMemory(text);
          yield bytes.isEmpty() && text.endsWith("%") ? readPercent(text) : bytes;
        }
      };
    }

    private static OptionalLong readPercent(String text) {
      OptionalLong percent = CNumbers.parseLong(text.substring(0, text.length() - 1));
      return percent.isPresent() && percent.getAsLong() >= 0
          ? OptionalLong.of(-percent.getAsLong())
          : OptionalLong.empty();
    }

    private void checkBounds(long value) throws BadValue {
      if (unsigned) {
        if (Long.compareUnsigned(value, min) < 0 || Long.compareUnsigned(value, max) > 0) {
          int radix = notation == Notation.OCTAL ? 8 : 10;
          throw outOfBounds(Long.toUnsignedString(min, radix), Long.toUnsignedString(max, radix));
        }
      } else if (notation == Notation.MEMORY_OR_PERCENT && value < 0) {
        if (value < min) {
          throw new BadValue("percentage argument must be less or equal to " + -min);
        }
      } else if (value < min || value > max) {
        throw outOfBounds(Long.toString(min), Long.toString(max));
      }
    }

    @Override
    String type() {
      long least = Math.max(min, floor);
      long most = Math.min(max, ceiling);
      boolean isBounded = most > 0 && most < Integer.MAX_VALUE / 1000;
      return switch (notation) {
        case DECIMAL ->
            isBounded
                ? "integer, " + least + " to " + most
                : least > 0 ? "integer, at least " + least : "integer";
        case OCTAL -> "octal number";
        case MEMORY -> least > 1 ? "bytes, at least " + CNumbers.formatMemory(least) : "bytes";
        case MEMORY_OR_PERCENT -> "bytes or percentage";
      };
    }

    private static BadValue outOfBounds(String min, String max) {
      return new BadValue("argument must be between " + min + " and " + max + " inclusive");
    }

    @Override
    String format(Object value) {
      long number = (Long) value;
      return switch (notation) {
        case DECIMAL -> Long.toString(number);
        case OCTAL -> Long.toOctalString(number);
        case MEMORY -> Long.toUnsignedString(number);
        case MEMORY_OR_PERCENT -> number < 0 ? -number + "%" : Long.toString(number);
      };
    }

    @Override
    void rewrite(String name, Object value, Object byDefault, RewriteSink sink) {
      long number = (Long) value;
      boolean bytes =
          notation == Notation.MEMORY || (notation == Notation.MEMORY_OR_PERCENT && number >= 0);
      String text = bytes ? CNumbers.formatMemory(number) : format(value);
      sink.line(name, name + " " + text, !value.equals(byDefault));
    }
  }

  /** A percentage of the memory that the machine or container has. */
  record MemoryShare(long percent) {
    long bytes() {
      return ProcessStats.availableBytes() / 100 * percent;
    }
  }

  /**
   * An unsigned number of bytes, stored as a Long, or a {@link MemoryShare}. Clients expect bytes
   * from CONFIG GET; a rewritten file keeps the percentage.
   */
  static final class MemoryLimit extends Kind {
    private final Numeric bytes = new Numeric(Notation.MEMORY, true, 0, -1);

    @Override
    Object parse(List<String> args, Object current) throws BadValue {
      String text = args.getFirst();
      long percent = text.endsWith("%") ? -Numeric.readPercent(text).orElse(1) : -1;
      if (percent > 100) {
        throw new BadValue("percentage argument must be less or equal to 100");
      }
      return percent < 0 ? bytes.parse(args, current) : new MemoryShare(percent);
    }

    @Override
    String type() {
      return "bytes or percentage";
    }

    static Long bytes(Object value) {
      return value instanceof MemoryShare share ? share.bytes() : (Long) value;
    }

    @Override
    String format(Object value) {
      return bytes.format(bytes(value));
    }

    @Override
    String formatPortably(Object value) {
      return value instanceof MemoryShare share ? share.percent() + "%" : format(value);
    }

    @Override
    void rewrite(String name, Object value, Object byDefault, RewriteSink sink) {
      if (value instanceof MemoryShare share) {
        sink.line(name, name + " " + share.percent() + "%", true);
      } else {
        bytes.rewrite(name, value, byDefault, sink);
      }
    }
  }

  /** One of several names, stored as the String shown for it. */
  static final class Choice extends Kind {
    private final Map<String, String> shown = new LinkedHashMap<>();
    private final List<String> listed;

    /**
     * Takes the allowed choices in order. An entry {@code name=shown} accepts {@code name}, but
     * CONFIG GET reports {@code shown}.
     */
    Choice(String... choices) {
      add(choices);
      listed = List.copyOf(shown.keySet());
    }

    void add(String... choices) {
      for (String choice : choices) {
        int sign = choice.indexOf('=');
        shown.put(
            sign < 0 ? choice : choice.substring(0, sign),
            sign < 0 ? choice : choice.substring(sign + 1));
      }
    }

    @Override
    Object parse(List<String> args, Object current) throws BadValue {
      String value = args.size() == 1 ? shown.get(Bytes.lower(args.getFirst())) : null;
      if (value == null) {
        throw unknownName(listed);
      }
      return value;
    }

    @Override
    String type() {
      return String.join(" | ", shown.keySet());
    }

    @Override
    String format(Object value) {
      return (String) value;
    }
  }

  private static BadValue unknownName(Iterable<String> names) {
    return new BadValue("argument(s) must be one of the following: " + String.join(", ", names));
  }

  /** What to do on SIGINT or SIGTERM: a combination of names, stored as a Set of ShutdownOption. */
  static final class ShutdownOptions extends Kind {
    private static final String NONE = "default";

    @Override
    boolean multiArgument() {
      return true;
    }

    @Override
    Object parse(List<String> args, Object current) throws BadValue {
      Set<ShutdownOption> options = EnumSet.noneOf(ShutdownOption.class);
      for (String arg : args) {
        ShutdownOption option = ShutdownOption.named(arg);
        if (option != null) {
          options.add(option);
        } else if (!arg.equalsIgnoreCase(NONE)) {
          throw unknown();
        }
      }
      if (args.isEmpty()) {
        throw unknown();
      }
      if (ShutdownOption.contradict(options)) {
        throw new BadValue("shutdown options SAVE and NOSAVE can't be used simultaneously");
      }
      return Collections.unmodifiableSet(options);
    }

    private static BadValue unknown() {
      return unknownName(List.of(NONE, "save", "nosave", "now", "force"));
    }

    @SuppressWarnings("unchecked")
    static Set<ShutdownOption> options(Object value) {
      return (Set<ShutdownOption>) value;
    }

    @Override
    String format(Object value) {
      StringJoiner names = new StringJoiner(" ").setEmptyValue(NONE);
      for (ShutdownOption option : options(value)) {
        names.add(Bytes.lower(option.name()));
      }
      return names.toString();
    }
  }

  /** A directive value that is a free-form string. */
  static final class Text extends Kind {
    /** Returns what is wrong with a string, or null. */
    interface Check {
      @Nullable String fault(String text);
    }

    private final boolean emptyIsUnset;
    private final Check check;

    /**
     * A string.
     *
     * @param emptyIsUnset whether an empty string means unset, so that CONFIG REWRITE omits the
     *     line
     */
    Text(boolean emptyIsUnset, Check check) {
      this.emptyIsUnset = emptyIsUnset;
      this.check = check;
    }

    @Override
    Object parse(List<String> args, Object current) throws BadValue {
      String fault = check.fault(args.getFirst());
      if (fault != null) {
        throw new BadValue(fault);
      }
      return args.getFirst();
    }

    @Override
    String format(Object value) {
      return (String) value;
    }

    @Override
    void rewrite(String name, Object value, Object byDefault, RewriteSink sink) {
      if (emptyIsUnset && value.equals("")) {
        sink.drop(name);
      } else {
        sink.line(name, name + " " + quote((String) value), !value.equals(byDefault));
      }
    }
  }
}
