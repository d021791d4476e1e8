package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.util.Bytes;

/**
 * The media types of strings in RDB data. Each is an auxiliary field, which Redis ignores: in a
 * file before its key, in a payload of DUMP after the value.
 */
public final class ContentTypes {
  /** The maximum length of a media type in bytes. */
  public static final int LENGTH_MAX = 1024;

  static final String FIELD = "content-type";

  private ContentTypes() {}

  /** Writes the content-type auxiliary field, unless the media type is empty. */
  static void write(RdbOutput out, byte[] type) {
    if (type.length > 0) {
      out.u8(RdbOpcode.AUX);
      out.string(Bytes.of(FIELD), 0, FIELD.length());
      out.string(type, 0, type.length);
    }
  }

  /**
   * Returns the media type in an RDB auxiliary field, or an empty array if it is not a content-type
   * field.
   */
  static byte[] read(RdbString name, RdbString value) {
    return value.length() <= LENGTH_MAX
            && Bytes.equalIgnoreCase(name.bytes(), name.offset(), name.length(), FIELD)
        ? value.copy()
        : Bytes.EMPTY;
  }

  /** Returns the DUMP payload for a string that has a media type. */
  public static RdbOutput payload(byte[] value, int off, int len, byte[] type) {
    RdbOutput payload = new RdbOutput(false);
    payload.u8(RdbType.STRING);
    payload.string(value, off, len);
    write(payload, type);
    RdbWriter.endPayload(payload, RdbWriter.VERSION);
    return payload;
  }
}
