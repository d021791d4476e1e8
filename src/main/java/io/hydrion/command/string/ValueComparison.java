package io.hydrion.command.string;

import com.dynatrace.hash4j.hashing.ByteAccess;
import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import io.hydrion.execution.Request;
import io.hydrion.store.Entry;
import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * The conditions IFEQ, IFNE, IFDEQ and IFDNE: compare a key's string or its digest with an
 * argument.
 */
final class ValueComparison {
  static final String BAD_DIGEST = "ERR must be exactly 16 hexadecimal characters";

  private static final int DIGEST_LENGTH = 16;
  private static final Hasher64 XXH3 = Hashing.xxh3_64();

  private ValueComparison() {}

  /**
   * Returns the {@link ExpireOptions} flag for IFEQ, IFNE, IFDEQ or IFDNE, or 0 for any other
   * argument.
   */
  static int kind(Request request, int i) {
    if (request.is(i, "ifeq")) {
      return ExpireOptions.IF_EQUAL;
    }
    if (request.is(i, "ifne")) {
      return ExpireOptions.IF_OTHER;
    }
    if (request.is(i, "ifdeq")) {
      return ExpireOptions.IF_DIGEST;
    }
    return request.is(i, "ifdne") ? ExpireOptions.IF_OTHER_DIGEST : 0;
  }

  /** Returns an error if the argument is not a valid value for the comparison, otherwise null. */
  static @Nullable String error(Request request, int kind, int operand) {
    boolean isDigest = (kind & (ExpireOptions.IF_DIGEST | ExpireOptions.IF_OTHER_DIGEST)) != 0;
    return isDigest && request.length(operand) != DIGEST_LENGTH ? BAD_DIGEST : null;
  }

  /** Whether the string of an entry meets a condition. */
  static boolean holds(Request request, int kind, int operand, Entry entry) {
    return switch (kind) {
      case ExpireOptions.IF_EQUAL -> isEqual(request, operand, entry);
      case ExpireOptions.IF_OTHER -> !isEqual(request, operand, entry);
      case ExpireOptions.IF_DIGEST -> request.is(operand, digest(entry));
      case ExpireOptions.IF_OTHER_DIGEST -> !request.is(operand, digest(entry));
      default -> throw new IllegalArgumentException("no comparison: " + kind);
    };
  }

  static boolean isEqual(Request request, int i, Entry entry) {
    return request.length(i) == entry.valueLength()
        && Buffers.equal(
            request.buffer(i),
            request.offset(i),
            entry.bytes(),
            entry.valueOffset(),
            request.length(i));
  }

  private static final ByteAccess<ByteBuffer> ACCESS =
      new ByteAccess<>() {
        @Override
        public byte getByte(ByteBuffer a, long at) {
          return a.get((int) at);
        }

        @Override
        public int getInt(ByteBuffer a, long at) {
          return Buffers.getInt(a, (int) at);
        }

        @Override
        public long getLong(ByteBuffer a, long at) {
          return Buffers.getLong(a, (int) at);
        }
      };

  /** The XXH3 hash of a string (64 bits, seed 0) as 16 lower-case hexadecimal digits. */
  static String digest(Entry entry) {
    long hash =
        XXH3.hashBytesToLong(entry.bytes(), entry.valueOffset(), entry.valueLength(), ACCESS);
    return HexFormat.of().toHexDigits(hash);
  }
}
