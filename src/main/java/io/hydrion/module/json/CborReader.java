package io.hydrion.module.json;

import io.hydrion.memory.Budget;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;

/**
 * Reads a document from CBOR (RFC 8949) with definite lengths, and with little-endian typed arrays
 * (RFC 8746), which become plain arrays.
 */
public final class CborReader {
  // CBOR's major types.
  private static final int UNSIGNED = 0;
  private static final int NEGATIVE = 1;
  private static final int BYTES = 2;
  private static final int TEXT = 3;
  private static final int ARRAY = 4;
  private static final int MAP = 5;
  private static final int TAG = 6;

  /** Redis's tag for an array of bfloat16. */
  private static final int BFLOAT16_TAG = 0x10000;

  private final DataInputStream in;
  private final Budget budget;
  private final JsonStrings.Encoder strings;
  private final char[] chars = new char[256];

  private CborReader(InputStream in, Budget budget) {
    this.in = new DataInputStream(in);
    this.budget = budget;
    strings = new JsonStrings.Encoder(budget);
  }

  /**
   * Reads the entire input stream as one CBOR value.
   *
   * @throws IOException if the input is not exactly one value that JSON can represent
   * @throws JsonException if the value exceeds a limit
   */
  public static Json read(InputStream in, Budget budget) throws IOException {
    Json value = new CborReader(in, budget).value(0);
    require(in.read() < 0);
    return value;
  }

  private static void require(boolean isValid) throws IOException {
    if (!isValid) {
      throw new IOException("invalid CBOR");
    }
  }

  private Json value(int depth) throws IOException {
    int head = in.readUnsignedByte();
    int major = head >> 5;
    long argument = argument(head);
    if (major >= ARRAY && major <= TAG) {
      Json.checkDepth(depth + 1);
    }
    return switch (major) {
      case UNSIGNED -> JsonNumbers.ofInteger(unsigned(argument));
      case NEGATIVE -> JsonNumbers.ofInteger(unsigned(argument).not());
      case TEXT -> string(count(argument));
      case ARRAY -> container(JsonKind.ARRAY, count(argument), depth + 1);
      case MAP -> container(JsonKind.OBJECT, count(argument), depth + 1);
      case TAG -> typedArray(count(argument));
      default ->
          switch (head) {
            case 0xf4, 0xf5 -> Json.of(head == 0xf5);
            case 0xf6 -> Json.ofNull();
            case 0xf9 -> JsonNumbers.ofDouble(Float.float16ToFloat((short) argument));
            case 0xfa -> JsonNumbers.ofDouble(Float.intBitsToFloat((int) argument));
            case 0xfb -> JsonNumbers.ofDouble(Double.longBitsToDouble(argument));
            default -> throw new IOException("a CBOR item that JSON does not have");
          };
    };
  }

  private long argument(int head) throws IOException {
    int info = head & 0x1f;
    require(info < 28);
    return info < 24 ? info : bigEndian(1 << (info - 24));
  }

  private long bigEndian(int width) throws IOException {
    long bits = 0;
    for (int i = 0; i < width; i++) {
      bits = (bits << Byte.SIZE) | in.readUnsignedByte();
    }
    return bits;
  }

  private static BigInteger unsigned(long bits) {
    return new BigInteger(Long.toUnsignedString(bits));
  }

  private static int count(long argument) throws IOException {
    require(argument >= 0 && argument <= Integer.MAX_VALUE);
    return (int) argument;
  }

  private Json string(int length) throws IOException {
    InputStream content =
        new InputStream() {
          private int left = length;

          @Override
          public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
          }

          @Override
          public int read(byte[] into, int off, int len) throws IOException {
            int count = Math.min(left, len);
            in.readFully(into, off, count);
            left -= count;
            return count == 0 && len > 0 ? -1 : count;
          }
        };
    try (InputStreamReader text =
        new InputStreamReader(content, StandardCharsets.UTF_8.newDecoder())) {
      for (int count; (count = text.read(chars)) >= 0; ) {
        strings.write(chars, 0, count);
      }
    }
    return strings.finish();
  }

  private Json container(JsonKind kind, int size, int depth) throws IOException {
    boolean hasNames = kind == JsonKind.OBJECT;
    JsonBuilder members = new JsonBuilder(kind, budget);
    for (int i = 0; i < size; i++) {
      members.add(hasNames ? name(value(depth)) : null, value(depth));
    }
    return hasNames
        ? JsonOperations.withoutDuplicates(members.build(), size, budget)
        : members.build();
  }

  private FlatJson name(Json key) throws IOException {
    require(key.kind() == JsonKind.STRING && key.size(budget) <= 3 * Json.NAME_MAX);
    return JsonStrings.name(new String(JsonStrings.content(key, budget), StandardCharsets.UTF_8));
  }

  private Json typedArray(int tag) throws IOException {
    int width =
        switch (tag) {
          case 64, 72 -> Byte.BYTES;
          case 69, 77, 84, BFLOAT16_TAG -> Short.BYTES;
          case 70, 78, 85 -> Integer.BYTES;
          case 71, 79, 86 -> Long.BYTES;
          default -> throw new IOException("unknown CBOR tag " + tag);
        };
    int head = in.readUnsignedByte();
    int length = count(argument(head));
    require(head >> 5 == BYTES && length % width == 0);
    JsonBuilder elements = new JsonBuilder(JsonKind.ARRAY, budget);
    int shift = Long.SIZE - Byte.SIZE * width;
    for (int i = 0; i < length / width; i++) {
      long high = Long.reverseBytes(bigEndian(width));
      long bits = high >>> shift;
      elements.add(
          switch (tag) {
            case 64, 69, 70, 71 -> JsonNumbers.ofInteger(unsigned(bits));
            case 72, 77, 78, 79 -> Json.of(high >> shift);
            case 84 -> narrow(Float.float16ToFloat((short) bits));
            case 85, BFLOAT16_TAG -> narrow(Float.intBitsToFloat((int) (high >>> Integer.SIZE)));
            default -> JsonNumbers.ofDouble(Double.longBitsToDouble(bits));
          });
    }
    return elements.build();
  }

  /**
   * Converts a float to a JSON number using the float's shortest decimal form: 1.1, not
   * 1.100000023841858.
   */
  private static Json narrow(float value) {
    return JsonNumbers.ofDouble(Double.parseDouble(Float.toString(value)));
  }
}
