package io.hydrion.script.lua.parser;

import io.hydrion.script.lua.ChunkName;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.Numbers;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Splits source text into tokens. A token is a byte of the text or one of the constants here. */
final class Lexer {
  static final int AND = 257;
  static final int BREAK = 258;
  static final int DO = 259;
  static final int ELSE = 260;
  static final int ELSEIF = 261;
  static final int END = 262;
  static final int FALSE = 263;
  static final int FOR = 264;
  static final int FUNCTION = 265;
  static final int IF = 266;
  static final int IN = 267;
  static final int LOCAL = 268;
  static final int NIL = 269;
  static final int NOT = 270;
  static final int OR = 271;
  static final int REPEAT = 272;
  static final int RETURN = 273;
  static final int THEN = 274;
  static final int TRUE = 275;
  static final int UNTIL = 276;
  static final int WHILE = 277;
  static final int CONCAT = 278;
  static final int DOTS = 279;
  static final int EQ = 280;
  static final int GE = 281;
  static final int LE = 282;
  static final int NE = 283;
  static final int NUMBER = 284;
  static final int NAME = 285;
  static final int STRING = 286;
  static final int END_OF_SOURCE = 287;

  private static final String[] NAMES = {
    "and", "break", "do", "else", "elseif", "end", "false", "for", "function", "if", "in", "local",
    "nil", "not", "or", "repeat", "return", "then", "true", "until", "while", "..", "...", "==",
    ">=", "<=", "~=", "<number>", "<name>", "<string>", "<eof>"
  };

  private static final Map<LuaString, Integer> RESERVED = new HashMap<>();

  static {
    for (int token = AND; token <= WHILE; token++) {
      RESERVED.put(LuaString.of(NAMES[token - AND]), token);
    }
  }

  /** The current token. */
  int token;

  /** The string, name or number of the current token. */
  Object value = LuaString.EMPTY;

  /** The line that has been read up to: that of the current token. */
  int line = 1;

  /** The line of the token before the current one. */
  int lastLine = 1;

  final ChunkName chunk;

  private final byte[] source;

  /** Strings of this chunk, so that equal ones are the same object. */
  private final Map<LuaString, LuaString> strings = new HashMap<>();

  private int at;
  private int start;
  private byte[] buffer = new byte[32];
  private int length;

  private int ahead;
  private Object aheadValue = LuaString.EMPTY;

  private int tokens;

  Lexer(byte[] source, String name) {
    this.source = source;
    chunk = ChunkName.of(name);
  }

  // ---- tokens

  /** How many tokens have been read. */
  int tokens() {
    return tokens;
  }

  void next() {
    tokens++;
    lastLine = line;
    if (ahead != 0) {
      token = ahead;
      value = aheadValue;
      ahead = 0;
    } else {
      token = read();
    }
  }

  /** Peeks at the next token without consuming the current one. */
  int lookAhead() {
    Object current = value;
    ahead = read();
    aheadValue = value;
    value = current;
    return ahead;
  }

  private int read() {
    while (true) {
      start = at;
      length = 0;
      int c = peek();
      switch (c) {
        case '\n', '\r' -> newLine();
        case ' ', '\t', '\f', 0x0b -> at++;
        case '-' -> {
          at++;
          if (peek() != '-') {
            return '-';
          }
          at++;
          skipComment();
        }
        case '[' -> {
          int level = bracket();
          if (level >= 0) {
            value = readLong(level, false);
            return STRING;
          } else if (level == -1) {
            return '[';
          }
          throw error("invalid long string delimiter", STRING);
        }
        case '=' -> {
          return pair('=', EQ);
        }
        case '<' -> {
          return pair('<', LE);
        }
        case '>' -> {
          return pair('>', GE);
        }
        case '~' -> {
          return pair('~', NE);
        }
        case '"', '\'' -> {
          readString(c);
          return STRING;
        }
        case '.' -> {
          at++;
          if (peek() == '.') {
            at++;
            if (peek() == '.') {
              at++;
              return DOTS;
            }
            return CONCAT;
          } else if (isDigit(peek())) {
            return readNumber();
          }
          return '.';
        }
        case -1 -> {
          return END_OF_SOURCE;
        }
        default -> {
          if (isDigit(c)) {
            return readNumber();
          } else if (isLetter(c)) {
            return readWord();
          }
          at++;
          return c;
        }
      }
    }
  }

  private int pair(int first, int both) {
    at++;
    if (peek() != '=') {
      return first;
    }
    at++;
    return both;
  }

  private int peek() {
    return at < source.length ? source[at] & 0xff : -1;
  }

  private void newLine() {
    int first = peek();
    at++;
    int second = peek();
    if ((second == '\n' || second == '\r') && second != first) {
      at++;
    }
    line++;
  }

  private void skipComment() {
    if (peek() == '[') {
      start = at;
      int level = bracket();
      if (level >= 0) {
        readLong(level, true);
        return;
      }
    }
    while (peek() != '\n' && peek() != '\r' && peek() != -1) {
      at++;
    }
  }

  /**
   * Reads {@code [==[} and returns the number of equals signs. Returns -1 for a single bracket,
   * which is consumed, and less than -1 for a bracket followed only by equals signs.
   */
  private int bracket() {
    at++;
    int equals = 0;
    while (peek() == '=') {
      at++;
      equals++;
    }
    if (peek() == '[') {
      at++;
      return equals;
    }
    return -equals - 1;
  }

  private LuaString readLong(int level, boolean isComment) {
    if (peek() == '\n' || peek() == '\r') {
      newLine();
    }
    while (true) {
      int c = peek();
      if (c == -1) {
        String what = isComment ? "unfinished long comment" : "unfinished long string";
        throw error(what, END_OF_SOURCE);
      } else if (c == ']' && closes(level)) {
        at += level + 2;
        LuaString read = isComment ? LuaString.EMPTY : intern(buffer, 0, length);
        length = 0;
        return read;
      } else if (c == '\n' || c == '\r') {
        newLine();
        save('\n');
      } else {
        save(c);
        at++;
      }
    }
  }

  private boolean closes(int level) {
    int end = at + level + 1;
    if (end >= source.length || source[end] != ']') {
      return false;
    }
    for (int i = at + 1; i < end; i++) {
      if (source[i] != '=') {
        return false;
      }
    }
    return true;
  }

  private void readString(int quote) {
    save(quote);
    at++;
    while (peek() != quote) {
      int c = peek();
      if (c == -1) {
        throw error("unfinished string", END_OF_SOURCE);
      } else if (c == '\n' || c == '\r') {
        throw error("unfinished string", STRING);
      } else if (c == '\\') {
        at++;
        readEscape();
      } else {
        save(c);
        at++;
      }
    }
    at++;
    save(quote);
    value = intern(buffer, 1, length - 2);
  }

  private void readEscape() {
    int c = peek();
    if (c == '\n' || c == '\r') {
      newLine();
      save('\n');
    } else if (isDigit(c)) {
      int code = 0;
      for (int i = 0; i < 3 && isDigit(peek()); i++) {
        code = 10 * code + peek() - '0';
        at++;
      }
      if (code > 0xff) {
        throw error("escape sequence too large", STRING);
      }
      save(code);
    } else if (c != -1) {
      int named = "abfnrtv".indexOf(c);
      save(named < 0 ? c : "\007\b\f\n\r\t\013".charAt(named));
      at++;
    }
  }

  private int readNumber() {
    while (isDigit(peek()) || peek() == '.') {
      at++;
    }
    if (peek() == 'e' || peek() == 'E') {
      at++;
      if (peek() == '+' || peek() == '-') {
        at++;
      }
    }
    while (isLetter(peek()) || isDigit(peek())) {
      at++;
    }
    Double number = Numbers.parse(source, start, at - start);
    if (number == null) {
      throw error("malformed number", NUMBER);
    }
    value = number;
    return NUMBER;
  }

  private int readWord() {
    while (isLetter(peek()) || isDigit(peek())) {
      at++;
    }
    LuaString word = intern(source, start, at - start);
    Integer reserved = RESERVED.get(word);
    if (reserved != null) {
      return reserved;
    }
    value = word;
    return NAME;
  }

  private LuaString intern(byte[] a, int off, int len) {
    LuaString s = LuaString.copyOf(a, off, len);
    LuaString known = strings.putIfAbsent(s, s);
    return known == null ? s : known;
  }

  private void save(int c) {
    if (length == buffer.length) {
      buffer = Arrays.copyOf(buffer, 2 * length);
    }
    buffer[length++] = (byte) c;
  }

  private static boolean isDigit(int c) {
    return c >= '0' && c <= '9';
  }

  private static boolean isLetter(int c) {
    int lower = Bytes.lower(c);
    return (lower >= 'a' && lower <= 'z') || c == '_';
  }

  // ---- errors

  /** An error about the current token. */
  LuaError error(String message) {
    return error(message, token);
  }

  /** An error near a token; 0 means no token. */
  LuaError error(String message, int near) {
    String text = chunk + ":" + line + ": " + message;
    if (near != 0) {
      text += " near '" + (near >= NUMBER && near <= STRING ? text() : name(near)) + "'";
    }
    return LuaError.of(LuaString.of(text), 0);
  }

  /** The text of the token; for a string, its value so far, with the quotes. */
  private String text() {
    String text =
        length > 0 ? Bytes.string(buffer, 0, length) : Bytes.string(source, start, at - start);
    return Printable.upToZero(text);
  }

  static @Nullable String name(int token) {
    if (token >= AND) {
      return NAMES[token - AND];
    }
    return token < ' ' || token == 0x7f ? "char(" + token + ")" : String.valueOf((char) token);
  }
}
