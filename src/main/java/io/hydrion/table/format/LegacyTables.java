package io.hydrion.table.format;

import io.hydrion.table.Table;
import io.hydrion.table.data.TableException;
import io.hydrion.util.Bytes;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads the strings in which tables were stored before there were object values (decision 52). */
public final class LegacyTables {
  /*
   * string := (length of the part, a part of TableLog, seal)...
   * seal   := offset of the last definition, checksum over the previous seal and the part
   */
  private static final int DIGEST = 16;
  private static final int SEAL = Integer.BYTES + DIGEST;

  private LegacyTables() {}

  /** The table in a string; null unless all of it is one, with valid checksums. */
  public static @Nullable Table read(byte[] a, int off, int len) {
    if (len < 2 * Integer.BYTES + SEAL
        || Bytes.getInt(a, off + Integer.BYTES) != TableLog.DEFINITION) {
      return null;
    }
    List<byte[]> parts = new ArrayList<>();
    byte[] seal = new byte[SEAL];
    for (int at = off, end = off + len; at < end; at += SEAL) {
      int length = end - at < Integer.BYTES ? -1 : Bytes.getInt(a, at);
      at += Integer.BYTES;
      if (length < 0 || length > end - at - SEAL) {
        return null;
      }
      parts.add(Bytes.copy(a, at, length));
      at += length;
      byte[] checksum = digest(seal, digest(parts.getLast()), Bytes.copy(a, at, Integer.BYTES));
      if (!Bytes.equal(a, at + Integer.BYTES, checksum, 0, DIGEST)) {
        return null;
      }
      seal = Bytes.copy(a, at, SEAL);
    }
    try {
      return TableLog.read(parts, () -> {});
    } catch (TableException invalidOrTooLarge) {
      return null;
    }
  }

  private static byte[] digest(byte[]... pieces) {
    try {
      MessageDigest sha = MessageDigest.getInstance("SHA-256");
      Arrays.stream(pieces).forEach(sha::update);
      return Arrays.copyOf(sha.digest(), DIGEST);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e); // every JVM has it
    }
  }
}
