package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.encoding.Packer;
import io.hydrion.util.OptionalDependency;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.function.IntFunction;
import java.util.zip.GZIPInputStream;
import net.jpountz.lz4.LZ4Exception;
import net.jpountz.lz4.LZ4Factory;
import org.xerial.snappy.Snappy;

/** The codecs of blocks in Arrow and Parquet files, whose announced sizes are not trusted. */
enum Compression {
  SNAPPY,
  GZIP,
  ZSTD,
  BROTLI,
  LZ4_FRAME,
  LZ4_RAW,
  /** Parquet's old codec LZ4: raw blocks with Hadoop's lengths or, from some writers, without. */
  LZ4_HADOOP;

  static final int BYTES_MAX = 1 << 30;

  /**
   * The maximum decompressed block size. It is a fraction of the heap because blocks are copied
   * several times, and it avoids evicting keys for a block that could never be loaded.
   */
  private static final long DECOMPRESSED_MAX =
      Math.min(BYTES_MAX, Runtime.getRuntime().maxMemory() / 8);

  /**
   * The highest compression ratios that Snappy and LZ4 can achieve, used to reject implausible
   * declared sizes.
   */
  private static final long SNAPPY_RATIO_MAX = 22;

  private static final long LZ4_RATIO_MAX = 255;

  /**
   * Decompresses a block, which must have the announced size. The caller releases the memory.
   *
   * @param arrays reserves and returns an array of at least the given length
   */
  ByteBuffer decompress(ByteBuffer block, long size, Budget memory, IntFunction<byte[]> arrays) {
    if (size < 0 || size > DECOMPRESSED_MAX) {
      throw TableException.format(
          "a compressed block announces %d bytes; this heap allows %d", size, DECOMPRESSED_MAX);
    }
    Budget passing = memory.child();
    try {
      byte[] bytes = decode(block, (int) size, passing, arrays);
      return ByteBuffer.wrap(bytes).slice(0, (int) size).order(ByteOrder.LITTLE_ENDIAN);
    } catch (IOException e) {
      throw TableException.format(
          "a block of %s is damaged, or does not have the %d bytes that it announces", this, size);
    } catch (LinkageError e) {
      String library = name().startsWith("LZ4") ? "LZ4" : name();
      throw TableException.invalid(
          "%s", OptionalDependency.valueOf(library).explain("this file", e));
    } finally {
      passing.releaseAll();
    }
  }

  private byte[] decode(ByteBuffer block, int size, Budget memory, IntFunction<byte[]> arrays)
      throws IOException {
    Codec.Output to = new Codec.Output(size, memory, memory::check);
    try {
      switch (this) {
        case SNAPPY -> {
          return SnappyBlocks.decode(block, size, arrays);
        }
        case LZ4_RAW -> {
          return Lz4Blocks.decode(copy(block, memory), size, arrays);
        }
        case LZ4_HADOOP -> {
          return Lz4Blocks.decodeHadoop(copy(block, memory), size, arrays);
        }
        case GZIP -> to.copy(new GZIPInputStream(new ByteArrayInputStream(copy(block, memory))));
        case ZSTD -> Codec.ZSTD.decode(copy(block, memory), to, Packer.CPU);
        case BROTLI -> Codec.BROTLI.decode(copy(block, memory), to, Packer.CPU);
        case LZ4_FRAME -> Codec.LZ4.decode(copy(block, memory), to, Packer.CPU);
      }
    } catch (NoMemoryException e) {
      require(!to.hasOverflowed()); // exceeding the declared size means corruption, not OOM
      throw e;
    }
    byte[] bytes = to.toBytes();
    require(bytes.length == size);
    memory.releaseAll();
    memory.reserve(size);
    byte[] kept = arrays.apply(size);
    System.arraycopy(bytes, 0, kept, 0, size);
    return kept;
  }

  private static byte[] copy(ByteBuffer block, Budget memory) {
    byte[] bytes = memory.allocate(block.remaining());
    block.get(block.position(), bytes);
    return bytes;
  }

  private static void require(boolean isRight) throws IOException {
    if (!isRight) {
      throw new IOException("wrong size");
    }
  }

  // Each decoder has its own class, so that its library is loaded only when that codec is used.

  private static final class SnappyBlocks {
    static byte[] decode(ByteBuffer block, int size, IntFunction<byte[]> arrays)
        throws IOException {
      int start = block.arrayOffset() + block.position();
      int length = block.remaining();
      // Check the length first: Snappy's native code writes as many bytes as the block declares,
      // regardless of the array's size.
      require(
          size <= SNAPPY_RATIO_MAX * length
              && Snappy.uncompressedLength(block.array(), start, length) == size);
      byte[] to = arrays.apply(size);
      require(Snappy.uncompress(block.array(), start, length, to, 0) == size);
      return to;
    }
  }

  private static final class Lz4Blocks {
    static byte[] decodeHadoop(byte[] from, int size, IntFunction<byte[]> arrays)
        throws IOException {
      // Each block follows its decompressed and its compressed length.
      ByteBuffer lengths = ByteBuffer.wrap(from);
      long total = 0;
      long end = 0;
      for (; end + 8 <= from.length; end += 8 + (lengths.getInt((int) end + 4) & 0xffff_ffffL)) {
        total += lengths.getInt((int) end);
      }
      if (end != from.length || total != size) {
        return decode(from, size, arrays);
      }
      require(size <= LZ4_RATIO_MAX * from.length);
      byte[] to = arrays.apply(size);
      for (int at = 0, done = 0; at < from.length; at += 8 + lengths.getInt(at + 4)) {
        decode(from, at + 8, lengths.getInt(at + 4), to, done, lengths.getInt(at));
        done += lengths.getInt(at);
      }
      return to;
    }

    static byte[] decode(byte[] from, int size, IntFunction<byte[]> arrays) throws IOException {
      require(size <= LZ4_RATIO_MAX * from.length);
      byte[] to = arrays.apply(size);
      decode(from, 0, from.length, to, 0, size);
      return to;
    }

    private static void decode(byte[] from, int start, int length, byte[] to, int at, int size)
        throws IOException {
      try {
        var decompressor = LZ4Factory.safeInstance().safeDecompressor();
        require(decompressor.decompress(from, start, length, to, at, size) == size);
      } catch (LZ4Exception | IndexOutOfBoundsException | IllegalArgumentException e) {
        throw new IOException(e);
      }
    }
  }
}
