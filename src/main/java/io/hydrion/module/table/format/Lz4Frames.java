package io.hydrion.module.table.format;

import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import net.jpountz.xxhash.StreamingXXHash32;
import net.jpountz.xxhash.XXHashFactory;

/**
 * Decodes the LZ4 frame format (specification 1.6). Unlike the reader of lz4-java, it accepts
 * linked blocks, which most bindings of the C library write by default.
 */
final class Lz4Frames {
  private static final int MAGIC = 0x184d2204;
  private static final int SKIPPABLE_MAGIC = 0x184d2a50;
  private static final int VERSION = 0x40;
  private static final int INDEPENDENT = 0x20;
  private static final int BLOCK_CHECKSUM = 0x10;
  private static final int CONTENT_SIZE = 0x08;
  private static final int CONTENT_CHECKSUM = 0x04;
  private static final int HISTORY_MAX = 1 << 16;
  private static final int MATCH_MIN = 4;
  private static final XXHashFactory HASHES = XXHashFactory.safeInstance();

  private final ByteBuffer in;
  private final Codec.Output out;

  /**
   * The LZ4 sliding window: the tail of the previous blocks, followed by the current block. At most
   * slightly over 4 MiB.
   */
  private byte[] window = {};

  private Lz4Frames(byte[] data, Codec.Output out) {
    this.in = ByteBuffer.wrap(data).order(ByteOrder.LITTLE_ENDIAN);
    this.out = out;
  }

  static void decode(byte[] data, Codec.Output out) throws IOException {
    Lz4Frames frames = new Lz4Frames(data, out);
    try {
      do {
        frames.readFrame();
      } while (frames.in.hasRemaining());
    } catch (BufferUnderflowException | IndexOutOfBoundsException e) {
      throw new IOException(e);
    }
  }

  private void readFrame() throws IOException {
    int magic = in.getInt();
    if ((magic & ~0xf) == SKIPPABLE_MAGIC) {
      take(in.getInt());
      return;
    }
    int start = in.position();
    int flags = in.get();
    int sizeCode = in.get() >> 4;
    int options = INDEPENDENT | BLOCK_CHECKSUM | CONTENT_SIZE | CONTENT_CHECKSUM;
    check(magic == MAGIC && (flags & ~options) == VERSION && sizeCode >= 4);
    long size = (flags & CONTENT_SIZE) == 0 ? -1 : in.getLong();
    check((byte) (hashSince(start) >> 8) == in.get());
    long found = readBlocks(flags, 1 << (8 + 2 * sizeCode));
    check(size == -1 || size == found);
  }

  /** Decodes all blocks of an LZ4 frame, and returns the number of decoded bytes. */
  private long readBlocks(int flags, int blockMax) throws IOException {
    if (window.length < 2 * HISTORY_MAX + blockMax) {
      window = new byte[2 * HISTORY_MAX + blockMax];
    }
    long total = 0;
    int end = 0;
    try (StreamingXXHash32 content = HASHES.newStreamingHash32(0)) {
      for (int header = in.getInt(); header != 0; header = in.getInt()) {
        int blockStart = in.position();
        ByteBuffer block = take(header & Integer.MAX_VALUE);
        check(block.limit() <= blockMax);
        check((flags & BLOCK_CHECKSUM) == 0 || hashSince(blockStart) == in.getInt());
        int start = (flags & INDEPENDENT) == 0 ? end : 0;
        if (start > 2 * HISTORY_MAX) {
          System.arraycopy(window, start - HISTORY_MAX, window, 0, HISTORY_MAX);
          start = HISTORY_MAX;
        }
        end = header < 0 ? copy(block, start, block.limit()) : decompress(block, start);
        content.update(window, start, end - start);
        out.write(window, start, end - start);
        total += end - start;
      }
      check((flags & CONTENT_CHECKSUM) == 0 || content.getValue() == in.getInt());
    }
    return total;
  }

  /** Decompresses one block into the sliding window, and returns the end offset of its output. */
  private int decompress(ByteBuffer block, int start) throws IOException {
    int end = start;
    while (true) {
      int token = block.get() & 0xff;
      end = copy(block, end, length(token >> 4, block));
      if (!block.hasRemaining()) {
        return end;
      }
      int match = end - block.getChar();
      check(match < end);
      // An LZ4 match may overlap its own output, in which case its bytes repeat.
      for (int left = MATCH_MIN + length(token & 0xf, block); left > 0; ) {
        int n = Math.min(left, end - match);
        System.arraycopy(window, match, window, end, n);
        end += n;
        left -= n;
      }
    }
  }

  private int copy(ByteBuffer block, int start, int n) {
    block.get(window, start, n);
    return start + n;
  }

  private static int length(int first, ByteBuffer block) {
    int length = first;
    for (boolean continues = first == 0xf; continues; ) {
      int more = block.get() & 0xff;
      length += more;
      continues = more == 0xff;
    }
    return length;
  }

  private ByteBuffer take(int n) {
    ByteBuffer part = in.slice(in.position(), n).order(ByteOrder.LITTLE_ENDIAN);
    in.position(in.position() + n);
    return part;
  }

  private int hashSince(int start) {
    return HASHES.hash32().hash(in.array(), start, in.position() - start, 0);
  }

  private static void check(boolean isValid) throws IOException {
    if (!isValid) {
      throw new IOException("invalid LZ4 frame");
    }
  }
}
