package io.hydrion.server.http.routes;

import io.hydrion.server.http.JsonBody;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.util.Bytes;
import io.vertx.ext.web.handler.HttpException;

/**
 * Turns commands in JSON into RESP: each is an array of strings, numbers and booleans. Strings with
 * raw bytes beyond ASCII are taken as they are.
 */
final class JsonCommandParser {
  /*
   * Jackson decodes each string to UTF-16, in memory that no budget counts. With it, a SET took 14 %
   * more CPU with a value of 64 bytes, and 34 % more with one of 100 KB.
   */
  private static final char END = '\0';

  /** The argument limit for all commands of a request; each takes more memory than its JSON. */
  private static final int ARGUMENTS_MAX = 1_000_000;

  private final byte[] json;
  private final int length;
  private final OutputBuffer commands;
  private int at;
  private int arguments;
  private boolean hasLoneSurrogate;

  /** Converts one command from a JSON array to RESP. */
  static OutputBuffer command(OutputBuffer json) {
    JsonCommandParser parser = new JsonCommandParser(json, new OutputBuffer(json.length() + 64));
    parser.command();
    parser.end();
    return parser.commands;
  }

  /**
   * Parses a JSON array of commands.
   *
   * @param commands the buffer to append them to
   * @return the number of commands parsed
   */
  static int commands(OutputBuffer json, OutputBuffer commands, boolean isTransaction) {
    JsonCommandParser parser = new JsonCommandParser(json, commands);
    int count = 0;
    parser.expect('[');
    if (parser.peek() != ']') {
      do {
        int start = commands.length();
        parser.command();
        RefusedCommands.check(commands, start, isTransaction);
        count++;
      } while (parser.skip(','));
    }
    parser.expect(']');
    parser.end();
    return count;
  }

  /** Appends a string as a bulk string; refuses half a surrogate pair. */
  static void bulk(JsonBody.RawString string, OutputBuffer out) {
    JsonCommandParser parser = new JsonCommandParser(string.body(), out);
    parser.at = string.offset();
    parser.expect('"');
    parser.string();
    if (parser.hasLoneSurrogate) {
      throw new HttpException(400, "ERR a string has half a surrogate pair");
    }
  }

  private JsonCommandParser(OutputBuffer json, OutputBuffer commands) {
    this.json = json.array();
    length = json.length();
    this.commands = commands;
  }

  private void command() {
    expect('[');
    int start = commands.beginArray();
    int count = 0;
    do {
      argument();
      count++;
    } while (skip(','));
    expect(']');
    commands.endArray(start, count);
  }

  private void argument() {
    if (++arguments > ARGUMENTS_MAX) {
      throw new HttpException(413, "ERR a request has more than " + ARGUMENTS_MAX + " arguments");
    }
    char next = peek();
    if (next == '"') {
      at++;
      string();
    } else if (next == '-' || isDigit(next)) {
      number();
    } else if (!word("true") && !word("false")) {
      throw expected("a string, a number or a boolean");
    }
  }

  // ---- strings

  /**
   * Parses a JSON string after its opening quote. A string without escapes is copied in one step.
   */
  private void string() {
    int start = at;
    skipPlain();
    if (at < length && json[at] == '"') {
      commands.bulk(json, start, at++ - start);
      return;
    }
    int text = commands.beginBulk();
    commands.add(json, start, at - start);
    while (at < length && json[at] != '"') {
      if (json[at] != '\\') {
        throw expected("no control character in a string");
      }
      at++;
      escape();
      int from = at;
      skipPlain();
      commands.add(json, from, at - from);
    }
    if (at == length) {
      throw expected("the end of a string");
    }
    at++;
    commands.endBulk(text);
  }

  /** Skips the string characters that need no unescaping. */
  private void skipPlain() {
    while (at < length && isPlain(json[at])) {
      at++;
    }
  }

  private static boolean isPlain(byte b) {
    return b != '"' && b != '\\' && (b < 0 || b >= ' ');
  }

  private void escape() {
    char escape = at < length ? (char) json[at++] : END;
    switch (escape) {
      case '"', '\\', '/' -> commands.add(escape);
      case 'b' -> commands.add('\b');
      case 'f' -> commands.add('\f');
      case 'n' -> commands.add('\n');
      case 'r' -> commands.add('\r');
      case 't' -> commands.add('\t');
      case 'u' -> unicode();
      default -> throw expected("an escape that JSON has");
    }
  }

  /** Decodes a Unicode escape. An unpaired surrogate becomes U+FFFD. */
  private void unicode() {
    char first = hex();
    if (!Character.isSurrogate(first)) {
      commands.add(Bytes.utf8(String.valueOf(first)));
      return;
    }
    boolean isPair =
        Character.isHighSurrogate(first)
            && at + 6 <= length
            && json[at] == '\\'
            && json[at + 1] == 'u';
    if (isPair) {
      int back = at;
      at += 2;
      char second = hex();
      if (Character.isLowSurrogate(second)) {
        commands.add(Bytes.utf8(new String(new char[] {first, second})));
        return;
      }
      at = back;
    }
    hasLoneSurrogate = true;
    commands.add(Bytes.utf8("\ufffd"));
  }

  private char hex() {
    int value = 0;
    for (int i = 0; i < 4; i++) {
      int digit = at < length ? Character.digit(json[at], 16) : -1;
      if (digit < 0) {
        throw expected("four hexadecimal digits");
      }
      value = value << 4 | digit;
      at++;
    }
    return (char) value;
  }

  // ---- numbers and literals

  /** Parses a JSON number and appends its text as a command argument. */
  private void number() {
    int start = at;
    at += json[at] == '-' ? 1 : 0;
    if (at < length && json[at] == '0') {
      at++;
    } else {
      digits();
    }
    if (at < length && json[at] == '.') {
      at++;
      digits();
    }
    if (at < length && (json[at] | 0x20) == 'e') {
      at++;
      at += at < length && (json[at] == '+' || json[at] == '-') ? 1 : 0;
      digits();
    }
    commands.bulk(json, start, at - start);
  }

  private void digits() {
    int start = at;
    while (at < length && isDigit((char) json[at])) {
      at++;
    }
    if (at == start) {
      throw expected("a digit");
    }
  }

  private static boolean isDigit(char c) {
    return c >= '0' && c <= '9';
  }

  private boolean word(String word) {
    if (length - at < word.length() || !Bytes.equal(json, at, Bytes.of(word), 0, word.length())) {
      return false;
    }
    commands.bulk(json, at, word.length());
    at += word.length();
    return true;
  }

  // ---- structure

  /** The next character after white space; NUL at the end. */
  private char peek() {
    while (at < length) {
      byte b = json[at];
      if (b != ' ' && b != '\n' && b != '\r' && b != '\t') {
        return (char) b;
      }
      at++;
    }
    return END;
  }

  private boolean skip(char wanted) {
    boolean found = peek() == wanted;
    at += found ? 1 : 0;
    return found;
  }

  private void expect(char wanted) {
    if (!skip(wanted)) {
      throw expected("'" + wanted + "'");
    }
  }

  private void end() {
    if (peek() != END || at < length) {
      throw expected("nothing more");
    }
  }

  private HttpException expected(String what) {
    return new HttpException(400, "ERR invalid JSON: expected " + what + " at byte " + at);
  }
}
