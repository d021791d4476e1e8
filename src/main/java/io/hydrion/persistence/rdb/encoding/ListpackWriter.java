package io.hydrion.persistence.rdb.encoding;

import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.function.Consumer;

/** Writes a {@link Listpack}, element by element. */
public final class ListpackWriter {
  private static final int MANY = 0xffff;

  /** The combined size of a listpack's header and end marker. */
  private static final int FRAME = 7;

  private final RdbOutput out;
  private final boolean isPadded;
  private int elements;

  /**
   * @param isPadded whether to pad trailing element lengths as older servers do (see {@link
   *     Listpack#lengthBytes}); Redis and Valkey read only their own variant
   */
  public ListpackWriter(boolean isPadded) {
    this(new RdbOutput(false), isPadded);
  }

  private ListpackWriter(RdbOutput out, boolean isPadded) {
    this.isPadded = isPadded;
    this.out = out;
  }

  /**
   * Writes a listpack as a string without building it in memory.
   *
   * @param content adds the elements; it is called twice, first to measure them
   */
  public void writeThrough(RdbOutput to, Consumer<ListpackWriter> content) {
    ListpackWriter measured =
        new ListpackWriter(new RdbOutput(false, 4096, (a, length) -> {}), isPadded);
    content.accept(measured);
    long bytes = FRAME + measured.out.position();
    to.length(bytes);
    to.int32((int) bytes);
    to.int16(Math.min(measured.elements, MANY));
    content.accept(new ListpackWriter(to, isPadded));
    to.u8(0xff);
  }

  public void begin() {
    out.clear();
    out.int32(0);
    out.int16(0);
    elements = 0;
  }

  /** The current length in bytes. */
  public int size() {
    return out.size();
  }

  public void number(long n) {
    long from = out.position();
    if (n >= 0 && n < 1 << 7) {
      out.u8((int) n);
    } else if (n == (short) n) {
      out.u8(0xf1);
      out.int16((int) n);
    } else if (n == (int) n) {
      out.u8(0xf3);
      out.int32((int) n);
    } else {
      out.u8(0xf4);
      out.int64(n);
    }
    end((int) (out.position() - from));
  }

  public void text(ByteBuffer a, int off, int len) {
    if (len <= Bytes.LONG_TEXT_MAX && Buffers.isLong(a, off, len)) {
      number(Buffers.parseLong(a, off, len));
    } else {
      string(a, off, len);
    }
  }

  /**
   * Writes a string element. Unlike {@link #text}, this never encodes it as an integer, so a reader
   * can use the bytes in place.
   */
  public void string(ByteBuffer a, int off, int len) {
    long from = out.position();
    if (len < 1 << 6) {
      out.u8(0x80 | len);
    } else if (len < 1 << 12) {
      out.u8(0xe0 | len >> 8);
      out.u8(len);
    } else {
      out.u8(0xf0);
      out.int32(len);
    }
    out.bytes(a, off, len);
    end((int) (out.position() - from));
  }

  /** Writes an element's trailing length. */
  private void end(int length) {
    int shift = 7 * (Listpack.lengthBytes(length, isPadded) - 1);
    out.u8(length >> shift & 0x7f);
    while (shift > 0) {
      shift -= 7;
      out.u8(0x80 | length >> shift & 0x7f);
    }
    elements++;
  }

  /** Completes the listpack and writes it as a string. */
  public void writeTo(RdbOutput to) {
    out.u8(0xff);
    Bytes.putInt(out.array(), 0, out.size());
    Bytes.putShort(out.array(), 4, Math.min(elements, MANY));
    to.string(out.array(), 0, out.size());
  }

  /** Overwrites a placeholder from {@link #patchable} with a number below 2^15. */
  public void patch(int at, int n) {
    Bytes.putShort(out.array(), at + 1, n);
  }

  /**
   * Writes a placeholder integer that {@link #patch} can overwrite later, and returns its position.
   */
  public int patchable() {
    int from = out.size();
    out.u8(0xf1);
    out.int16(0);
    end(3);
    return from;
  }
}
