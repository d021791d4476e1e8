package io.hydrion.script.lua.stdlib;

import io.hydrion.script.lua.stdlib.LuaPattern.Item;
import io.hydrion.script.lua.stdlib.LuaPattern.Kind;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Parses the text of a pattern into items. A zero byte ends the text. */
final class PatternParser {
  private static final boolean[] NONE = {};
  private static final boolean[] ANY = new boolean[256];
  private static final boolean[][] CLASSES = new boolean[128][];

  static {
    Arrays.fill(ANY, true);
    for (char name : "acdlpsuwxz".toCharArray()) {
      boolean[] set = new boolean[256];
      boolean[] others = new boolean[256];
      for (int c = 0; c < set.length; c++) {
        set[c] = isIn(name, c);
        others[c] = !set[c];
      }
      CLASSES[name] = set;
      CLASSES[Character.toUpperCase(name)] = others;
    }
  }

  private static final String NO_BRACKET = "malformed pattern (missing ']')";

  private final byte[] text;
  private final int end;
  private int at;
  private final List<Item> items = new ArrayList<>();
  private final boolean anchored;

  /**
   * Creates a parser for a Lua pattern. {@code anchors} tells whether a leading {@code ^} is an
   * anchor.
   */
  PatternParser(byte[] text, boolean anchors) {
    this.text = text;
    int zero = 0;
    while (zero < text.length && text[zero] != 0) {
      zero++;
    }
    end = zero;
    anchored = anchors && end > 0 && text[0] == '^';
    at = anchored ? 1 : 0;
  }

  LuaPattern parse() {
    boolean more = true;
    while (more) {
      more = addItem();
    }
    int captures = 0;
    for (Item item : items) {
      if (item.kind() == Kind.OPEN_CAPTURE || item.kind() == Kind.POSITION_CAPTURE) {
        captures++;
      }
    }
    return new LuaPattern(
        anchored,
        items.toArray(Item[]::new),
        findFirst(),
        Math.min(captures, PatternMatcher.CAPTURES_MAX));
  }

  private @Nullable Item findFirst() {
    int i = 0;
    while (items.get(i).kind() == Kind.OPEN_CAPTURE
        || items.get(i).kind() == Kind.POSITION_CAPTURE) {
      if (++i == PatternMatcher.CAPTURES_MAX) {
        return null;
      }
    }
    return items.get(i).kind() == Kind.ONE ? items.get(i) : null;
  }

  private int peek(int offset) {
    return at + offset < end ? text[at + offset] & 0xff : 0;
  }

  /** Reads the next item; false when it was the last. */
  private boolean addItem() {
    if (at == end) {
      return add(Kind.MATCH, 0);
    }
    switch (text[at]) {
      case '(' -> {
        boolean position = peek(1) == ')';
        at += position ? 2 : 1;
        return add(position ? Kind.POSITION_CAPTURE : Kind.OPEN_CAPTURE, 0);
      }
      case ')' -> {
        at++;
        return add(Kind.CLOSE_CAPTURE, 0);
      }
      case '$' -> {
        if (at + 1 < end) {
          return addBytes();
        }
        at++;
        return add(Kind.END_OF_TEXT, 0);
      }
      case '%' -> {
        return addEscape();
      }
      default -> {
        return addBytes();
      }
    }
  }

  private boolean addEscape() {
    int name = peek(1);
    if (name == 'b') {
      at += 4;
      return at > end
          ? fail("unbalanced pattern")
          : add(Kind.BALANCED, (text[at - 2] & 0xff) | (text[at - 1] & 0xff) << 8);
    }
    if (name == 'f') {
      at += 2;
      if (peek(0) != '[') {
        return fail("missing '[' after '%f' in pattern");
      }
      boolean[] set = readSet();
      return set == null ? fail(NO_BRACKET) : add(new Item(Kind.FRONTIER, -1, set, 0, ""));
    }
    if (name >= '0' && name <= '9') {
      at += 2;
      return add(Kind.SAME_AS_CAPTURE, name - '1');
    }
    return addBytes();
  }

  /** Reads a byte, a class or a set, and its quantifier. */
  private boolean addBytes() {
    int literal = -1;
    boolean[] set = NONE;
    int c = peek(0);
    if (c == '[') {
      set = readSet();
      if (set == null) {
        return fail(NO_BRACKET);
      }
    } else if (c == '%') {
      if (at + 1 == end) {
        return fail("malformed pattern (ends with '%')");
      }
      int name = peek(1);
      at += 2;
      if (name < CLASSES.length && CLASSES[name] != null) {
        set = CLASSES[name];
      } else {
        literal = name;
      }
    } else {
      at++;
      if (c == '.') {
        set = ANY;
      } else {
        literal = c;
      }
    }
    int suffix = peek(0);
    Kind kind =
        switch (suffix) {
          case '?' -> Kind.OPTIONAL;
          case '*', '+' -> Kind.MANY;
          case '-' -> Kind.FEW;
          default -> Kind.ONE;
        };
    if (kind != Kind.ONE) {
      at++;
    }
    if (suffix == '+') {
      add(new Item(Kind.ONE, literal, set, 0, ""));
    }
    return add(new Item(kind, literal, set, 0, ""));
  }

  /** Reads a set in brackets; null if it is unterminated. */
  private boolean @Nullable [] readSet() {
    at++;
    boolean negated = peek(0) == '^';
    int from = negated ? at + 1 : at;
    int close = from;
    do {
      if (close >= end) {
        return null;
      }
      close += text[close] == '%' && close + 1 < end ? 2 : 1;
    } while (close >= end || text[close] != ']');
    at = close + 1;
    boolean[] set = new boolean[256];
    for (int i = from; i < close; i++) {
      int c = text[i] & 0xff;
      if (c == '%') {
        include(set, text[++i] & 0xff);
      } else if (i + 2 < close && text[i + 1] == '-') {
        i += 2;
        int last = text[i] & 0xff;
        if (c <= last) {
          Arrays.fill(set, c, last + 1, true);
        }
      } else {
        set[c] = true;
      }
    }
    if (negated) {
      for (int i = 0; i < set.length; i++) {
        set[i] = !set[i];
      }
    }
    return set;
  }

  private static void include(boolean[] set, int name) {
    boolean[] members = name < CLASSES.length ? CLASSES[name] : null;
    if (members == null) {
      set[name] = true;
      return;
    }
    for (int i = 0; i < set.length; i++) {
      set[i] |= members[i];
    }
  }

  private boolean add(Kind kind, int argument) {
    return add(new Item(kind, -1, NONE, argument, ""));
  }

  private boolean fail(String message) {
    return add(new Item(Kind.MISTAKE, -1, NONE, 0, message));
  }

  private boolean add(Item item) {
    items.add(item);
    return item.kind() != Kind.MATCH && item.kind() != Kind.MISTAKE;
  }

  /** C's character classes in the locale "C". */
  private static boolean isIn(char name, int c) {
    boolean isLetter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    boolean isDigit = c >= '0' && c <= '9';
    return switch (name) {
      case 'a' -> isLetter;
      case 'c' -> c < ' ' || c == 127;
      case 'd' -> isDigit;
      case 'l' -> c >= 'a' && c <= 'z';
      case 'p' -> c > ' ' && c < 127 && !isLetter && !isDigit;
      case 's' -> c == ' ' || (c >= '\t' && c <= '\r');
      case 'u' -> c >= 'A' && c <= 'Z';
      case 'w' -> isLetter || isDigit;
      case 'x' -> isDigit || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F');
      case 'z' -> c == 0;
      default -> throw new AssertionError(name);
    };
  }
}
