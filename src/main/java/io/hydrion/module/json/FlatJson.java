package io.hydrion.module.json;

import io.hydrion.memory.Budget;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * A short JSON value or member name, stored as a range of canonical JSON text. Two instances are
 * equal if their text is equal.
 */
public final class FlatJson implements Json {
  static final FlatJson TRUE = ascii("true");
  static final FlatJson FALSE = ascii("false");
  static final FlatJson NULL = ascii("null");

  /** The heap overhead in bytes: this object, plus the header and padding of its array. */
  static final int OVERHEAD = 44;

  private static final long SEED = SeededHash.newSeed();

  final byte[] text;
  final int start;
  final int end;

  FlatJson(byte[] text, int start, int end) {
    this.text = text;
    this.start = start;
    this.end = end;
  }

  FlatJson(byte[] text) {
    this(text, 0, text.length);
  }

  static FlatJson ascii(String text) {
    return new FlatJson(Bytes.of(text));
  }

  /**
   * Returns the offset just past the closing quote of the JSON string that begins at {@code start}.
   */
  static int endOfString(byte[] text, int start) {
    int at = start + 1;
    for (byte c; (c = text[at++]) != '"'; ) {
      if (c == '\\') {
        at++;
      }
    }
    return at;
  }

  /**
   * Returns the end offset of a JSON member, which is the next comma outside nested values and
   * strings. {@code start} is the offset of the member or of its value.
   */
  static int endOfMember(byte[] text, int start, int limit) {
    int at = start;
    for (int depth = 0; at < limit; ) {
      byte c = text[at];
      if (c == '"') {
        at = endOfString(text, at);
        continue;
      } else if (c == ',' && depth == 0) {
        break;
      } else if (c == '[' || c == '{') {
        depth++;
      } else if (c == ']' || c == '}') {
        depth--;
      }
      at++;
    }
    return at;
  }

  /** Counts the comma-separated members in a range of text. */
  static int countMembers(byte[] text, int start, int limit) {
    int count = 0;
    for (int at = start; at < limit; count++) {
      at = endOfMember(text, at, limit) + 1;
    }
    return count;
  }

  @Override
  public JsonKind kind() {
    return switch (text[start]) {
      case '{' -> JsonKind.OBJECT;
      case '[' -> JsonKind.ARRAY;
      case '"' -> JsonKind.STRING;
      case 't', 'f' -> JsonKind.BOOLEAN;
      case 'n' -> JsonKind.NULL;
      default -> has('.') || has('e') ? JsonKind.NUMBER : JsonKind.INTEGER;
    };
  }

  private boolean has(char c) {
    return Bytes.indexOf(text, start, end, c) >= 0;
  }

  @Override
  public int length() {
    return end - start;
  }

  @Override
  public long bytes() {
    return (long) OVERHEAD + length();
  }

  @Override
  public int size(Budget budget) {
    budget.spend(length());
    if (text[start] != '"') {
      return countMembers(text, start + 1, end - 1);
    }
    int size = 0;
    for (int at = start + 1; at < end - 1; size++) {
      at = JsonStrings.endOfByte(text, at);
    }
    return size;
  }

  @Override
  public void writeTo(Sink out) {
    out.write(text, start, length());
  }

  long hash() {
    return SeededHash.of(text, start, length(), SEED);
  }

  @Override
  public int hashCode() {
    return (int) hash();
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof FlatJson flat
        && length() == flat.length()
        && Bytes.equal(text, start, flat.text, flat.start, length());
  }

  @Override
  public String toString() {
    return new String(text, start, length(), StandardCharsets.UTF_8);
  }
}
