package io.hydrion.util.algorithm.regex;

import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Parses a regular expression and writes the program of a {@link Regex}. */
final class RegexParser {
  /*
   * The pattern is first parsed into a tree, because a repeated part is emitted several times.
   * Ambiguous patterns behave as in the TRE library: an unmatched closing parenthesis is a literal
   * character, and flags such as (?i) apply until the end of the group.
   */

  /** The largest count allowed in a {@code {m,n}} repetition. */
  private static final int REPEAT_MAX = 255;

  /** The maximum number of instructions. */
  private static final int PROGRAM_MAX = 1 << 16;

  /** The maximum nesting depth of groups. */
  private static final int DEPTH_MAX = 250;

  private static final int ENDLESS = -1;
  private static final String NO_CLASS = "Unknown character class name";
  private static final String CLASSES =
      "alnum alpha ascii blank cntrl digit graph lower print punct space upper xdigit";

  private sealed interface Node {}

  /**
   * Matches one character. The set is a 256-bit bitmap indexed by byte value; in UTF-8, {@code
   * wide} decides about the characters beyond ASCII.
   */
  private record OneOf(long[] set, UnicodeSet wide) implements Node {}

  private record Position(int kind) implements Node {}

  private record Sequence(List<Node> parts) implements Node {}

  private record Choice(List<Node> branches) implements Node {}

  private record Repeat(Node part, int least, int most) implements Node {}

  private static final Node NOTHING = new Sequence(List.of());

  private final byte[] a;
  private final int end;
  private final boolean isUnicode;
  private int at;
  private boolean ignoresCase;
  private boolean knowsLines;
  private boolean isLiteral;
  private int depth;
  private int nesting;
  private int groups;
  private int reference = -1;

  private int size;
  private byte[] operations = new byte[64];
  private int[] first = new int[64];
  private int[] second = new int[64];
  private final List<long[]> sets = new ArrayList<>();
  private final List<UnicodeSet> unicodeSets = new ArrayList<>();

  RegexParser(byte[] a, int off, int len, boolean ignoresCase, boolean isUnicode) {
    this.isUnicode = isUnicode;
    knowsLines = isUnicode;
    this.a = a;
    this.ignoresCase = ignoresCase;
    at = off;
    end = off + len;
  }

  Regex parse() {
    Node all = expression();
    if (depth > 0) {
      throw invalid("Missing ')'");
    }
    if (reference > groups) {
      throw invalid("Invalid back reference");
    }
    if (reference >= 0) {
      throw new RegexException("regular expression backreferences are not supported");
    }
    write(all);
    add(Regex.MATCH, 0, 0);
    return new Regex(
        size,
        operations,
        first,
        second,
        sets.toArray(long[][]::new),
        isUnicode ? unicodeSets.toArray(UnicodeSet[]::new) : null);
  }

  private static RegexException invalid(String reason) {
    return new RegexException("invalid regular expression: " + reason);
  }

  // ---- parsing

  private boolean isAt(char c) {
    return at < end && a[at] == c;
  }

  private boolean isAt(int ahead, char c) {
    return at + ahead < end && a[at + ahead] == c;
  }

  /**
   * Parses alternatives up to the end of the group or of the pattern, and consumes the closing
   * parenthesis.
   */
  private Node expression() {
    if (++nesting > DEPTH_MAX) {
      throw RegexException.tooLarge();
    }
    List<Node> branches = new ArrayList<>();
    branches.add(branch());
    while (isAt('|') && !isLiteral) {
      at++;
      branches.add(branch());
    }
    if (isAt(')') && !isLiteral) {
      at++;
    }
    nesting--;
    return branches.size() == 1 ? branches.getFirst() : new Choice(branches);
  }

  private Node branch() {
    List<Node> parts = new ArrayList<>();
    parts.add(piece());
    while (at < end) {
      if (!isLiteral && a[at] == '|') {
        break;
      }
      if (!isLiteral && a[at] == ')' && depth > 0) {
        depth--;
        break;
      }
      parts.add(piece());
    }
    return parts.size() == 1 ? parts.getFirst() : new Sequence(parts);
  }

  /** Parses a regex atom and the repetition operators that follow it. */
  private Node piece() {
    Node node = atom();
    while (at < end && !isLiteral) {
      int c = a[at];
      if (c == '{') {
        at++;
        node = counted(node);
      } else if (c == '*' || c == '+' || c == '?') {
        at++;
        endOperator();
        node = new Repeat(node, c == '+' ? 1 : 0, c == '?' ? 1 : ENDLESS);
      } else {
        break;
      }
    }
    return node;
  }

  /**
   * Skips a quantifier's lazy modifier, since greediness does not affect whether a text matches.
   */
  private void endOperator() {
    if (isAt('?')) {
      at++;
    } else if (isAt('*') || isAt('+')) {
      throw invalid("Invalid use of repetition operators");
    }
  }

  private Node counted(Node node) {
    int least = number();
    int most = least;
    if (isAt(',')) {
      at++;
      most = number();
      least = Math.max(0, least);
    }
    if (most >= 0 && least > most) {
      throw invalid("Invalid contents of {}");
    }
    if (least > REPEAT_MAX || most > REPEAT_MAX) {
      throw invalid("Maximum repetition in {} larger than " + REPEAT_MAX);
    }
    if (at == end) {
      throw invalid("Missing '}'");
    }
    if (a[at] != '}' || a[at - 1] == '{') {
      throw invalid("Invalid contents of {}");
    }
    at++;
    endOperator();
    return new Repeat(node, least, most);
  }

  /** Parses a decimal number. Returns -1 if there are no digits. */
  private int number() {
    int from = at;
    int n = 0;
    while (at < end && a[at] >= '0' && a[at] <= '9') {
      n = Math.min(REPEAT_MAX + 1, n * 10 + a[at++] - '0');
    }
    return at == from ? -1 : n;
  }

  private Node atom() {
    if (isLiteral) {
      return literal();
    }
    if (at == end) {
      return NOTHING;
    }
    int c = a[at];
    switch (c) {
      case '(' -> {
        return group();
      }
      case ')' -> {
        if (depth > 0) {
          return NOTHING;
        }
      }
      case '[' -> {
        at++;
        return bracket();
      }
      case '\\' -> {
        return escaped();
      }
      case '.' -> {
        at++;
        long[] all = {-1, -1, -1, -1};
        if (knowsLines) {
          all[0] &= ~(1L << '\n');
        }
        return new OneOf(all, new UnicodeSet(false, true));
      }
      case '^', '$' -> {
        at++;
        return new Position(c == '^' ? Regex.TEXT_START : Regex.TEXT_END);
      }
      case '|', '*', '+', '?', '{' -> {
        return NOTHING;
      }
      default -> {}
    }
    return character(nextCharacter());
  }

  private int nextCharacter() {
    int c = isUnicode ? UnicodeSet.decode(a, at) : a[at] & 0xff;
    at += isUnicode ? UnicodeSet.width(a[at]) : 1;
    return c;
  }

  /** Parses one character of the literal text between \Q and \E. */
  private Node literal() {
    if (isAt('\\') && isAt(1, 'E')) {
      isLiteral = false;
      at += 2;
      return piece();
    }
    return at == end ? NOTHING : character(nextCharacter());
  }

  private Node character(int c) {
    OneOf one = emptySet(false);
    add(one, c, c);
    return one;
  }

  private OneOf emptySet(boolean isNegated) {
    return new OneOf(new long[4], new UnicodeSet(ignoresCase, isNegated));
  }

  private Node group() {
    if (!isAt(1, '?')) {
      at++;
      depth++;
      groups++;
      return expression();
    }
    at += 2;
    boolean caseBefore = ignoresCase;
    boolean linesBefore = knowsLines;
    flags();
    Node node = expression();
    ignoresCase = caseBefore;
    knowsLines = linesBefore;
    return node;
  }

  /**
   * Parses what follows {@code (?}: inline flags, a comment, or the colon of a non-capturing group.
   */
  private void flags() {
    boolean value = true;
    while (at < end) {
      int c = a[at++];
      switch (c) {
        case 'i' -> ignoresCase = value;
        case 'n' -> knowsLines = value;
        case 'r', 'U' -> {}
        case '-' -> value = false;
        case ':' -> {
          depth++;
          return;
        }
        case ')' -> {
          return;
        }
        case '#' -> {
          at = Bytes.indexOf(a, at, end, ')');
          if (at < 0 || at == end) {
            throw invalid("Invalid regexp");
          }
          at++;
          return;
        }
        default -> throw invalid("Invalid regexp");
      }
    }
    throw invalid("Invalid regexp");
  }

  private Node escaped() {
    if (at + 1 == end) {
      throw invalid("Trailing backslash");
    }
    int c = a[at + 1];
    at += 2;
    switch (c) {
      case 'w', 'W', 's', 'S', 'd', 'D' -> {
        OneOf one = emptySet(false);
        addEscapedClass(one, c);
        return one;
      }
      case 'Q' -> {
        isLiteral = true;
        return literal();
      }
      case 'b' -> {
        return new Position(Regex.WORD_EDGE);
      }
      case 'B' -> {
        return new Position(Regex.NO_WORD_EDGE);
      }
      case '<' -> {
        return new Position(Regex.WORD_START);
      }
      case '>' -> {
        return new Position(Regex.WORD_END);
      }
      default -> {
        if (isUnicode && (c == 'A' || c == 'z')) {
          return new Position(c == 'A' ? Regex.TEXT_START : Regex.TEXT_END);
        }
        at--;
        return character(escapedCharacter());
      }
    }
  }

  /** Parses what follows a backslash, as one character. */
  private int escapedCharacter() {
    int c = nextCharacter();
    int control = "tnrfae".indexOf(c);
    if (control >= 0) {
      return "\t\n\r\f\u0007\u001b".charAt(control);
    } else if (c == 'x' || (isUnicode && c == 'u')) {
      return hexadecimal(c == 'x' ? 2 : 4);
    } else if (c >= '0' && c <= '9') {
      reference = Math.max(reference, c - '0');
    } else if (isUnicode && Character.isLetter(c)) {
      throw invalid("Unsupported escape");
    }
    return c;
  }

  /** Parses a hexadecimal escape: up to so many digits, or up to eight in braces. */
  private int hexadecimal(int digits) {
    boolean inBraces = isAt('{');
    at += inBraces ? 1 : 0;
    long value = 0;
    for (int most = inBraces ? 8 : digits; most > 0 && at < end; most--) {
      int digit = Character.digit(a[at], 16);
      if (digit < 0) {
        break;
      }
      value = value << 4 | digit;
      at++;
    }
    if (inBraces && !isAt('}')) {
      throw invalid("Missing '}'");
    }
    at += inBraces ? 1 : 0;
    return (int) Math.min(value, Integer.MAX_VALUE);
  }

  // ---- sets of characters

  private OneOf bracket() {
    boolean isNegated = isAt('^');
    at += isNegated ? 1 : 0;
    OneOf one = emptySet(isNegated);
    int from = at;
    while (true) {
      if (at == end) {
        throw invalid("Missing ']'");
      }
      if (a[at] == ']' && at > from) {
        at++;
        return isNegated ? new OneOf(inverted(one.set), one.wide) : one;
      }
      int c = a[at] & 0xff;
      if (isUnicode && c == '\\' && at + 1 < end && "wWsSdD".indexOf(a[at + 1]) >= 0) {
        addEscapedClass(one, a[at + 1]);
        at += 2;
      } else if (c == '[' && (isAt(1, '.') || isAt(1, '='))) {
        throw invalid("Unknown collating element");
      } else if (c == '[' && isAt(1, ':')) {
        int colon = at + 2;
        while (colon < end && a[colon] != ':') {
          colon++;
        }
        if (colon == end) {
          throw invalid(NO_CLASS);
        }
        addClass(one.set, Bytes.string(a, at + 2, colon - at - 2));
        at = Math.min(end, colon + 2);
      } else if (isUnicode && (c == '[' || ("&-~".indexOf(c) >= 0 && isAt(1, (char) c)))) {
        throw invalid("Nested classes and operations on classes are not supported");
      } else {
        range(one, at > from);
      }
    }
  }

  /** Parses a character or a range within brackets. */
  private void range(OneOf one, boolean followsOthers) {
    int low = member();
    int high = low;
    if (isAt('-') && at + 1 < end && a[at + 1] != ']') {
      at++;
      high = member();
    } else if (!isUnicode && low == '-' && followsOthers && at < end && a[at] != ']') {
      throw invalid("Invalid character range");
    }
    if (low > high) {
      throw invalid("Invalid character range");
    }
    add(one, low, high);
  }

  private int member() {
    int c = nextCharacter();
    return isUnicode && c == '\\' && at < end ? escapedCharacter() : c;
  }

  private void addEscapedClass(OneOf one, int letter) {
    long[] set = new long[4];
    int kind = Bytes.lower(letter);
    addClass(set, kind == 'w' ? "alnum" : kind == 's' ? "space" : "digit");
    if (kind == 'w') {
      add(set, '_', '_');
    }
    Arrays.setAll(one.set, i -> one.set[i] | (letter == kind ? set[i] : ~set[i]));
    one.wide.addClass(letter);
  }

  private void add(OneOf one, int from, int to) {
    add(one.set, from, Math.min(to, 0xff));
    if (isUnicode && to > 0x7f) {
      one.wide.add(from, to);
    }
  }

  private void add(long[] set, int from, int to) {
    for (int c = from; c <= to; c++) {
      set[c >> 6] |= 1L << c;
      int lower = Bytes.lower(c);
      if (ignoresCase && lower >= 'a' && lower <= 'z') {
        set[1] |= 1L << lower | 1L << lower - 32;
      }
    }
  }

  private void addClass(long[] set, String name) {
    if (!List.of(CLASSES.split(" ")).contains(name)) {
      throw invalid(NO_CLASS);
    }
    for (int c = 0; c < 128; c++) {
      if (isIn(name, c)) {
        add(set, c, c);
      }
    }
  }

  private static boolean isIn(String name, int c) {
    boolean isDigit = c >= '0' && c <= '9';
    boolean isUpper = c >= 'A' && c <= 'Z';
    boolean isLower = c >= 'a' && c <= 'z';
    boolean isVisible = c > ' ' && c < 127;
    return switch (name) {
      case "alnum" -> isDigit || isUpper || isLower;
      case "alpha" -> isUpper || isLower;
      case "blank" -> c == ' ' || c == '\t';
      case "cntrl" -> c < ' ' || c == 127;
      case "digit" -> isDigit;
      case "graph" -> isVisible;
      case "lower" -> isLower;
      case "print" -> isVisible || c == ' ';
      case "punct" -> isVisible && !isDigit && !isUpper && !isLower;
      case "space" -> c == ' ' || c >= '\t' && c <= '\r';
      case "upper" -> isUpper;
      case "xdigit" -> Character.digit(c, 16) >= 0;
      default -> true; // the [:ascii:] class
    };
  }

  private static long[] inverted(long[] set) {
    return new long[] {~set[0], ~set[1], ~set[2], ~set[3]};
  }

  // ---- writing the program

  private int add(int operation, int to, int orTo) {
    if (size == PROGRAM_MAX) {
      throw RegexException.tooLarge();
    }
    if (size == operations.length) {
      operations = Arrays.copyOf(operations, 2 * size);
      first = Arrays.copyOf(first, 2 * size);
      second = Arrays.copyOf(second, 2 * size);
    }
    operations[size] = (byte) operation;
    first[size] = to;
    second[size] = orTo;
    return size++;
  }

  private void write(Node node) {
    switch (node) {
      case OneOf one -> {
        add(Regex.BYTE, sets.size(), 0);
        sets.add(one.set);
        unicodeSets.add(one.wide);
      }
      case Position position -> add(Regex.ASSERT, position.kind, 0);
      case Sequence sequence -> sequence.parts.forEach(this::write);
      case Choice choice -> write(choice);
      case Repeat repeat -> write(repeat);
    }
  }

  private void write(Choice choice) {
    int last = choice.branches.size() - 1;
    int[] jumps = new int[last];
    for (int i = 0; i < last; i++) {
      int split = add(Regex.SPLIT, size + 1, 0);
      write(choice.branches.get(i));
      jumps[i] = add(Regex.JUMP, 0, 0);
      second[split] = size;
    }
    write(choice.branches.get(last));
    for (int jump : jumps) {
      first[jump] = size;
    }
  }

  private void write(Repeat repeat) {
    int from = size;
    for (int i = 0; i < repeat.least && (i == 0 || size > from); i++) {
      write(repeat.part); // the loop ends early if the subexpression emits no instructions
    }
    if (repeat.most == ENDLESS) {
      int split = add(Regex.SPLIT, size + 1, 0);
      write(repeat.part);
      add(Regex.JUMP, split, 0);
      second[split] = size;
      return;
    }
    int[] splits = new int[repeat.most - repeat.least];
    for (int i = 0; i < splits.length; i++) {
      splits[i] = add(Regex.SPLIT, size + 1, 0);
      write(repeat.part);
    }
    for (int split : splits) {
      second[split] = size;
    }
  }
}
