package io.hydrion.module.table.format;

import com.aayushatharva.brotli4j.Brotli4jLoader;
import com.aayushatharva.brotli4j.decoder.BrotliInputStream;
import com.aayushatharva.brotli4j.encoder.BrotliOutputStream;
import com.aayushatharva.brotli4j.encoder.Encoder;
import com.github.luben.zstd.ZstdInputStream;
import com.github.luben.zstd.ZstdOutputStream;
import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.encoding.ByteReader;
import io.hydrion.module.table.encoding.ByteWriter;
import io.hydrion.module.table.encoding.Longs;
import io.hydrion.module.table.encoding.Packer;
import io.hydrion.module.table.encoding.SegmentCodec;
import io.hydrion.util.Bytes;
import io.hydrion.util.OptionalDependency;
import io.hydrion.util.io.FormatVersion;
import io.hydrion.util.io.Lz4FrameInput;
import io.hydrion.util.io.NewerFormatException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import net.jpountz.lz4.LZ4Factory;
import net.jpountz.lz4.LZ4FrameOutputStream;
import net.jpountz.xxhash.XXHashFactory;

/**
 * Compression codecs: three compressors in their native file formats, and the table encodings for
 * little-endian 64-bit integers.
 */
public enum Codec {
  LZ4 {
    @Override
    void encode(byte[] from, OutputStream to, Packer packer) throws IOException {
      try (OutputStream out = Lz4Streams.encoder(to)) {
        out.write(from);
      }
    }

    @Override
    void decode(byte[] from, Output to, Packer packer) throws IOException {
      to.copy(new Lz4FrameInput(new ByteArrayInputStream(from)));
    }
  },
  ZSTD {
    @Override
    void encode(byte[] from, OutputStream to, Packer packer) throws IOException {
      try (OutputStream out = ZstdStreams.encoder(to)) {
        out.write(from);
      }
    }

    @Override
    void decode(byte[] from, Output to, Packer packer) throws IOException {
      to.copy(ZstdStreams.decoder(from));
    }
  },
  BROTLI {
    @Override
    void encode(byte[] from, OutputStream to, Packer packer) throws IOException {
      Brotli4jLoader.ensureAvailability();
      try (OutputStream out = BrotliStreams.encoder(to)) {
        out.write(from);
      }
    }

    @Override
    void decode(byte[] from, Output to, Packer packer) throws IOException {
      Brotli4jLoader.ensureAvailability();
      to.copy(BrotliStreams.decoder(from));
    }
  },
  /** Compresses 64-bit integers with the most compact of the table column encodings. */
  PACK {
    @Override
    void encode(byte[] from, OutputStream to, Packer packer) throws IOException {
      writeLongs(longs(from), to, packer, false);
    }

    @Override
    void decode(byte[] from, Output to, Packer packer) throws IOException {
      readLongs(from, to, packer, false);
    }
  },
  /**
   * Compresses the differences between consecutive 64-bit integers, using the same encodings as
   * {@link #PACK}.
   */
  DELTA {
    @Override
    void encode(byte[] from, OutputStream to, Packer packer) throws IOException {
      writeLongs(longs(from), to, packer, true);
    }

    @Override
    void decode(byte[] from, Output to, Packer packer) throws IOException {
      readLongs(from, to, packer, true);
    }
  };

  /**
   * The format of PACK and DELTA. Version 1 begins with the count, and a later one with its negated
   * version, down to -255.
   */
  public static final FormatVersion PACKED_FORMAT = new FormatVersion("packed integers", 1);

  /** The Brotli compression level. Higher levels are at least ten times slower. */
  private static final int BROTLI_QUALITY = 5;

  private static final int BUFFER = 64 * 1024;
  private static final int LENGTH_MAX = Integer.MAX_VALUE - SlabAllocator.ARRAY_HEADER;

  abstract void encode(byte[] from, OutputStream to, Packer packer) throws IOException;

  abstract void decode(byte[] from, Output to, Packer packer) throws IOException;

  /**
   * A size-limited output buffer. It grows as data arrives, subject to heap checks, instead of
   * trusting the size declared in a header.
   */
  static final class Output extends OutputStream {
    private final long max;
    private final Budget memory;
    private final Runnable check;
    private byte[] bytes = Bytes.EMPTY;
    private int length;
    private boolean hasOverflowed;

    Output(long max, Budget memory, Runnable check) {
      this.max = Math.min(max, LENGTH_MAX);
      this.memory = memory;
      this.check = check;
    }

    @Override
    public void write(int b) {
      write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] from, int start, int n) {
      check.run();
      if (length + (long) n > max) {
        hasOverflowed = true;
        throw NoMemoryException.forWork(
            "the data are longer than the " + max + " bytes of a string");
      }
      // Reserve twice the bytes, since two copies exist while the output array grows.
      memory.reserve(2L * n);
      if (bytes.length - length < n) {
        bytes = resized((int) Math.clamp(2L * bytes.length, length + n, max));
      }
      System.arraycopy(from, start, bytes, length, n);
      length += n;
    }

    private byte[] resized(int to) {
      return Heap.copy(bytes, 0, to);
    }

    /** Returns whether a write has exceeded the size limit. */
    boolean hasOverflowed() {
      return hasOverflowed;
    }

    byte[] toBytes() {
      return length == bytes.length ? bytes : resized(length);
    }

    void copy(InputStream stream) throws IOException {
      try (InputStream in = stream) {
        byte[] buffer = new byte[BUFFER];
        for (int n = in.read(buffer); n >= 0; n = in.read(buffer)) {
          write(buffer, 0, n);
        }
      }
    }
  }

  /** Whether this codec is for integers, and so uses a {@link Packer}. */
  public boolean packs() {
    return this == PACK || this == DELTA;
  }

  /** Compresses data; fails if the data is not valid input for this codec. */
  public byte[] encode(byte[] data) {
    return encode(data, Packer.CPU);
  }

  /** Compresses data, using the given packer if this is an integer codec. */
  public byte[] encode(byte[] data, Packer packer) {
    Output to = new Output(LENGTH_MAX, Budget.NONE, () -> {});
    try {
      encode(data, to, packer);
    } catch (IOException e) {
      throw TableException.invalid("%s: %s", this, String.valueOf(e.getMessage()));
    } catch (LinkageError e) {
      throw missing(e);
    }
    return to.toBytes();
  }

  /**
   * Decompresses data.
   *
   * @param max the maximum decoded size in bytes
   * @param check called periodically; may throw to abort
   * @throws TableException for data that the codec did not produce
   */
  public byte[] decode(byte[] data, long max, Budget memory, Runnable check) {
    return decode(data, max, memory, check, Packer.CPU);
  }

  /** Decompresses data, using the given packer if this is an integer codec. */
  public byte[] decode(byte[] data, long max, Budget memory, Runnable check, Packer packer) {
    Output to = new Output(max, memory, check);
    try {
      decode(data, to, packer);
    } catch (NewerFormatException e) {
      throw TableException.of(e);
    } catch (IOException e) {
      throw TableException.format("the data is not in %s format, or is damaged", this);
    } catch (LinkageError e) {
      throw missing(e);
    }
    return to.toBytes();
  }

  // Each compression library is used from its own class. Otherwise, the JVM would load all three
  // optional libraries when verifying the enum constants.

  private static final class Lz4Streams {
    static OutputStream encoder(OutputStream to) throws IOException {
      // The shorter constructors choose native code, which crashes on an x86 CPU without AVX2.
      return new LZ4FrameOutputStream(
          to,
          LZ4FrameOutputStream.BLOCKSIZE.SIZE_4MB,
          -1,
          LZ4Factory.safeInstance().fastCompressor(),
          XXHashFactory.safeInstance().hash32(),
          LZ4FrameOutputStream.FLG.Bits.BLOCK_INDEPENDENCE);
    }
  }

  private static final class ZstdStreams {
    static OutputStream encoder(OutputStream to) throws IOException {
      return new ZstdOutputStream(to);
    }

    static InputStream decoder(byte[] from) throws IOException {
      return new ZstdInputStream(new ByteArrayInputStream(from));
    }
  }

  private static final class BrotliStreams {
    static OutputStream encoder(OutputStream to) throws IOException {
      return new BrotliOutputStream(to, Encoder.Parameters.create(BROTLI_QUALITY));
    }

    static InputStream decoder(byte[] from) throws IOException {
      return new BrotliInputStream(new ByteArrayInputStream(from));
    }
  }

  /**
   * Creates the error for a missing compression library. An embedded server has only the optional
   * dependencies that its application has added.
   */
  private TableException missing(LinkageError e) {
    return TableException.invalid("%s", OptionalDependency.valueOf(name()).explain(name(), e));
  }

  private static long[] longs(byte[] from) {
    if (from.length % Long.BYTES != 0) {
      throw TableException.invalid("the data must be 64-bit integers");
    }
    long[] values = new long[from.length / Long.BYTES];
    ByteBuffer.wrap(from).order(ByteOrder.LITTLE_ENDIAN).asLongBuffer().get(values);
    return values;
  }

  /** Writes the count, whether a start value follows, that value, and the encoded integers. */
  private static void writeLongs(long[] values, OutputStream to, Packer packer, boolean isDelta)
      throws IOException {
    ByteWriter out = new ByteWriter(to);
    out.write(values.length);
    if (values.length > 0) {
      // Choose the start value so that the first delta equals the second. Otherwise, a large first
      // value would increase the bit width of all deltas.
      long start = isDelta && values.length > 1 ? values[0] - (values[1] - values[0]) : 0;
      out.write(start == 0 ? 0 : 1);
      if (start != 0) {
        out.write(start);
      }
      SegmentCodec.write(packer.pack(values, isDelta, start), out);
    }
    out.flush();
  }

  private static void readLongs(byte[] from, Output to, Packer packer, boolean isDelta)
      throws IOException {
    ByteReader in = new ByteReader(new ByteArrayInputStream(from));
    int size = in.readInt();
    if (size < 0 && size > -256) {
      PACKED_FORMAT.check(-size);
    }
    long sizeMax = Math.min(Integer.MAX_VALUE, to.max) / Long.BYTES;
    if (size < 0 || size > sizeMax) {
      throw TableException.format("%d is not between 0 and %d", size, sizeMax);
    }
    if (size == 0) {
      return;
    }
    long start = in.readInt(0, 1) == 0 ? 0 : in.readLong();
    Longs packed = SegmentCodec.readLongs(size, in);
    to.memory.reserve((long) Long.BYTES * size);
    long[] values = packer.unpack(packed, isDelta, start);
    byte[] bytes = new byte[Long.BYTES * Scratch.ROWS];
    for (int at = 0; at < size; at += Scratch.ROWS) {
      int n = Math.min(Scratch.ROWS, size - at);
      ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN).asLongBuffer().put(values, at, n);
      to.write(bytes, 0, Long.BYTES * n);
    }
  }
}
