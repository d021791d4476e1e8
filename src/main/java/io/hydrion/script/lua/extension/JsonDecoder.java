package io.hydrion.script.lua.extension;

import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.script.lua.LuaUserdata;
import io.hydrion.script.lua.Numbers;
import io.hydrion.script.lua.stdlib.ByteBuilder;
import io.hydrion.script.lua.stdlib.NativeStack;
import io.hydrion.util.Bytes;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Reads one value from JSON, as lua-cjson 2.1.0 does. A zero byte ends the text. */
final class JsonDecoder {
  /** The token types, as named in error messages. */
  private enum Token {
    T_OBJ_BEGIN,
    T_OBJ_END,
    T_ARR_BEGIN,
    T_ARR_END,
    T_STRING,
    T_NUMBER,
    T_BOOLEAN,
    T_NULL,
    T_COLON,
    T_COMMA,
    T_END,
    T_ERROR
  }

  private static final String INVALID_TOKEN = "invalid token";
  private static final String INVALID_NUMBER = "invalid number";
  private static final int DIGITS_EXACT = 15;
  private static final int STACK_MIN = 16;

  /**
   * Strings up to this length are looked up in a cache of recent strings, because most are JSON
   * field names.
   */
  private static final int SHORT = 32;

  private final LuaState state;
  private final JsonSettings settings;
  private final byte[] text;
  private final int depthMax;
  private final boolean takesInvalid;
  private int at;
  private int depth;

  /**
   * The number of stack slots that C Lua would be using, tracked to reproduce its limit. The input
   * takes the first slot.
   */
  private int nativeHeight = 1;

  /** Where the last token begins, or where it was found to be wrong. */
  private int start;

  /** The value of the last token, or the error text if the token is invalid. */
  private @Nullable Object value;

  /** The elements of the open arrays, and the names and values of the open objects. */
  private @Nullable Object[] stack = new Object[STACK_MIN];

  private int height;

  JsonDecoder(LuaState state, JsonSettings settings, byte[] text) {
    this.state = state;
    this.settings = settings;
    this.text = text;
    depthMax = settings.decodeDepth;
    takesInvalid = settings.decodeInvalid;
  }

  @Nullable Object decode() {
    if (text.length >= 2 && (text[0] == 0 || text[1] == 0)) {
      throw new LuaError("JSON parser does not support UTF-16 or UTF-32");
    }
    Object result = read(next());
    Token end = next();
    if (end != Token.T_END) {
      throw unexpected("the end", end);
    }
    return result;
  }

  private @Nullable Object read(Token token) {
    return switch (token) {
      case T_STRING, T_NUMBER, T_BOOLEAN, T_NULL -> value;
      case T_OBJ_BEGIN -> readObject();
      case T_ARR_BEGIN -> readArray();
      case T_OBJ_END, T_ARR_END, T_COLON, T_COMMA, T_END, T_ERROR ->
          throw unexpected("value", token);
    };
  }

  private LuaError unexpected(String expected, Token token) {
    Object found = token == Token.T_ERROR ? value : token;
    return new LuaError(
        "Expected " + expected + " but found " + found + " at character " + (start + 1));
  }

  /**
   * Enters a nested JSON array or object, which would take {@code places} stack slots in C Lua, and
   * checks the nesting limits.
   */
  private void descend(int places) {
    if (++depth > depthMax || !NativeStack.holds(nativeHeight + places)) {
      throw new LuaError(
          "Found too many nested data structures (" + depth + ") at character " + at);
    }
    nativeHeight += places - 1;
  }

  private void ascend(int places) {
    depth--;
    nativeHeight -= places - 1;
    state.leave(JsonEncoder.FRAMES);
  }

  private @Nullable Object readObject() {
    if (!state.enter(JsonEncoder.FRAMES)) {
      return state.callDeeper(this::readObject);
    }
    descend(3);
    int base = height;
    Token token = next();
    boolean more = token != Token.T_OBJ_END;
    while (more) {
      if (token != Token.T_STRING) {
        throw unexpected("object key string", token);
      }
      push(value);
      token = next();
      if (token != Token.T_COLON) {
        throw unexpected("colon", token);
      }
      push(read(next()));
      token = next();
      more = token == Token.T_COMMA;
      if (more) {
        token = next();
      } else if (token != Token.T_OBJ_END) {
        throw unexpected("comma or object end", token);
      }
    }
    ascend(3);
    LuaTable table = ObjectShape.table(state, settings.shapes, stack, base, height);
    Arrays.fill(stack, base, height, null);
    height = base;
    return table;
  }

  private @Nullable Object readArray() {
    if (!state.enter(JsonEncoder.FRAMES)) {
      return state.callDeeper(this::readArray);
    }
    descend(2);
    int base = height;
    Token token = next();
    boolean more = token != Token.T_ARR_END;
    while (more) {
      push(read(token));
      token = next();
      more = token == Token.T_COMMA;
      if (more) {
        token = next();
      } else if (token != Token.T_ARR_END) {
        throw unexpected("comma or array end", token);
      }
    }
    ascend(2);
    int length = height - base;
    LuaTable table = state.newTable(length, 0);
    for (int i = 0; i < length; i++) {
      table.put(i + 1, stack[base + i]);
      stack[base + i] = null;
    }
    height = base;
    return table;
  }

  private void push(@Nullable Object element) {
    if (height == stack.length) {
      state.reserve(height * 8L);
      stack = Arrays.copyOf(stack, height * 2);
    }
    stack[height++] = element;
  }

  // ---- tokens

  private int peek(int offset) {
    return at + offset < text.length ? text[at + offset] & 0xff : 0;
  }

  private Token next() {
    int c = peek(0);
    while (c == ' ' || c == '\n' || c == '\t' || c == '\r') {
      at++;
      c = peek(0);
    }
    start = at;
    switch (c) {
      case '"' -> {
        return readString();
      }
      case '-', '0', '1', '2', '3', '4', '5', '6', '7', '8', '9' -> {
        return takesInvalid || !isInvalidNumber() ? readNumber() : error(INVALID_NUMBER);
      }
      case '{' -> {
        return single(Token.T_OBJ_BEGIN);
      }
      case '}' -> {
        return single(Token.T_OBJ_END);
      }
      case '[' -> {
        return single(Token.T_ARR_BEGIN);
      }
      case ']' -> {
        return single(Token.T_ARR_END);
      }
      case ',' -> {
        return single(Token.T_COMMA);
      }
      case ':' -> {
        return single(Token.T_COLON);
      }
      case 0 -> {
        return Token.T_END;
      }
      case 't', 'f', 'n', 'N', 'i', 'I', '+' -> {
        return readWord();
      }
      default -> {
        return error(INVALID_TOKEN);
      }
    }
  }

  private Token single(Token token) {
    at++;
    return token;
  }

  private Token error(String reason) {
    start = at;
    value = reason;
    return Token.T_ERROR;
  }

  private Token readWord() {
    if (startsWith("true")) {
      return word(Token.T_BOOLEAN, true, 4);
    } else if (startsWith("false")) {
      return word(Token.T_BOOLEAN, false, 5);
    } else if (startsWith("null")) {
      return word(Token.T_NULL, LuaUserdata.NULL, 4);
    }
    return takesInvalid && isInvalidNumber() ? readNumber() : error(INVALID_TOKEN);
  }

  private Token word(Token token, Object meaning, int length) {
    at += length;
    value = meaning;
    return token;
  }

  private boolean startsWith(String word) {
    for (int i = 0; i < word.length(); i++) {
      if (peek(i) != word.charAt(i)) {
        return false;
      }
    }
    return true;
  }

  /** Whether the next token is a number that C accepts but JSON does not. */
  private boolean isInvalidNumber() {
    int offset = peek(0) == '-' ? 1 : 0;
    int c = peek(offset);
    int behind = peek(offset + 1);
    if (c == '0') {
      return Bytes.lower(behind) == 'x' || (behind >= '0' && behind <= '9');
    } else if (c <= '9') {
      return peek(0) == '+';
    }
    int from = at + offset;
    return from + 3 <= text.length
        && (Bytes.equalIgnoreCase(text, from, 3, "inf")
            || Bytes.equalIgnoreCase(text, from, 3, "nan"));
  }

  private Token readNumber() {
    boolean negative = text[at] == '-';
    int from = negative ? at + 1 : at;
    int end = from;
    long whole = 0;
    while (end < text.length && text[end] >= '0' && text[end] <= '9') {
      whole = whole * 10 + (text[end++] - '0');
    }
    boolean isWhole =
        end > from
            && end - from <= DIGITS_EXACT
            && (end == text.length
                || (text[end] != '.'
                    && Bytes.lower(text[end]) != 'e'
                    && Bytes.lower(text[end]) != 'x'));
    if (isWhole) {
      value = negative ? -(double) whole : (double) whole;
    } else {
      end = Numbers.end(text, at, text.length);
      if (end == at) {
        return error(INVALID_NUMBER);
      }
      value = Numbers.value(text, at, end);
    }
    at = end;
    return Token.T_NUMBER;
  }

  // ---- strings

  private Token readString() {
    int from = at + 1;
    int end = from;
    while (end < text.length && text[end] != '"' && text[end] != '\\' && text[end] != 0) {
      end++;
    }
    if (end < text.length && text[end] == '"') {
      value = string(from, end);
      at = end + 1;
      return Token.T_STRING;
    }
    at = end;
    ByteBuilder out = new ByteBuilder(state, end - from + 32);
    out.add(text, from, end - from);
    return readEscaped(out);
  }

  private LuaString string(int from, int end) {
    int length = end - from;
    if (length == 0 || length > SHORT) {
      return state.newString(text, from, end);
    }
    @Nullable LuaString[] latest = settings.latest;
    int slot = (length * 31 + text[from]) * 31 + text[end - 1] & latest.length - 1;
    LuaString known = latest[slot];
    if (known != null
        && known.length() == length
        && Arrays.equals(known.bytes(), 0, length, text, from, end)) {
      return known;
    }
    LuaString made = state.newString(text, from, end);
    latest[slot] = made;
    return made;
  }

  /** Reads the rest of a string from its first escape on. */
  private Token readEscaped(ByteBuilder out) {
    while (true) {
      int c = peek(0);
      switch (c) {
        case '"' -> {
          at++;
          value = out.build();
          return Token.T_STRING;
        }
        case 0 -> {
          return error("unexpected end of string");
        }
        case '\\' -> {
          if (peek(1) == 'u') {
            if (!readCodePoint(out)) {
              return error("invalid unicode escape code");
            }
          } else {
            int index = "\"\\/btnfr".indexOf(peek(1));
            if (index < 0) {
              return error("invalid escape code");
            }
            out.add("\"\\/\b\t\n\f\r".charAt(index));
            at += 2;
          }
        }
        default -> {
          out.add(c);
          at++;
        }
      }
    }
  }

  /** Reads an escaped character, or a pair of surrogates, and adds it in UTF-8. */
  private boolean readCodePoint(ByteBuilder out) {
    int code = hex(2);
    int length = 6;
    if (code < 0) {
      return false;
    }
    if (Character.isSurrogate((char) code)) {
      int low = peek(6) == '\\' && peek(7) == 'u' ? hex(8) : -1;
      if (low < 0 || !Character.isSurrogatePair((char) code, (char) low)) {
        return false;
      }
      code = Character.toCodePoint((char) code, (char) low);
      length = 12;
    }
    at += length;
    if (code < 0x80) {
      out.add(code);
      return true;
    }
    int shift = code < 0x800 ? 6 : code < 0x10000 ? 12 : 18;
    out.add((shift == 6 ? 0xc0 : shift == 12 ? 0xe0 : 0xf0) | code >> shift);
    while (shift > 0) {
      shift -= 6;
      out.add(0x80 | (code >> shift & 0x3f));
    }
    return true;
  }

  /** The value of four hexadecimal digits, or -1. */
  private int hex(int offset) {
    int code = 0;
    for (int i = 0; i < 4; i++) {
      int digit = Character.digit(peek(offset + i), 16);
      if (digit < 0) {
        return -1;
      }
      code = code << 4 | digit;
    }
    return code;
  }
}
