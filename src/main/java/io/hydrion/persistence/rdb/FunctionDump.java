package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.Crc64;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbInput;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * The reply of FUNCTION DUMP: libraries as in an RDB file, the RDB version (2 bytes), a checksum (8
 * bytes).
 */
public final class FunctionDump {
  private static final int FOOT = 10;

  private FunctionDump() {}

  /** Creates a dump from the code of libraries. */
  public static byte[] of(List<byte[]> codes) {
    RdbOutput out = new RdbOutput(true);
    for (byte[] code : codes) {
      out.u8(RdbOpcode.FUNCTION_2);
      out.string(code, 0, code.length);
    }
    out.u8(RdbWriter.VERSION);
    out.u8(0);
    out.int64(Crc64.update(0, out.array(), 0, out.size()));
    return Arrays.copyOf(out.array(), out.size());
  }

  /**
   * Returns the source code of the libraries in a FUNCTION DUMP payload.
   *
   * @throws RdbFormatException if the payload is invalid
   */
  public static List<byte[]> codes(byte[] dump) {
    RdbInput in = new RdbInput(dump, 0, Math.max(0, dump.length - FOOT));
    RdbString code = new RdbString();
    List<byte[]> codes = new ArrayList<>();
    while (!in.isAtEnd()) {
      if (in.u8() != RdbOpcode.FUNCTION_2) {
        throw new RdbFormatException("given type is not a function");
      }
      in.string(code);
      codes.add(Bytes.copy(code.bytes(), code.offset(), code.length()));
    }
    return codes;
  }
}
