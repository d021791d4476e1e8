package io.hydrion.util.io;

import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import net.jpountz.xxhash.StreamingXXHash32;
import net.jpountz.xxhash.XXHashFactory;

/**
 * Decompresses one or more frames in the LZ4 Frame Format 1.6, and verifies their checksums. Unlike
 * the reader of lz4-java, it accepts linked blocks, in which a match may refer to an earlier block.
 * Valkey and most bindings of the C library write those.
 */
public final class Lz4FrameInput extends InputStream {
  private static final int MAGIC = 0x184d2204;
  private static final int SKIPPABLE_MAGIC = 0x184d2a50;

  // The bits of a frame's FLG byte. The mask covers the version and the unsupported dictionary.
  private static final int FIXED_MASK = 0xc3;
  private static final int VERSION_1 = 0x40;
  private static final int INDEPENDENT = 0x20;
  private static final int BLOCK_CHECKSUMS = 0x10;
  private static final int CONTENT_SIZE = 8;
  private static final int CONTENT_CHECKSUM = 4;

  /** How far back a match may begin. */
  private static final int HISTORY = 64 * 1024;

  private static final int MATCH_MIN = 4;

  private final XXHashFactory hashes = XXHashFactory.safeInstance();
  private final StreamingXXHash32 contentHash = hashes.newStreamingHash32(0);
  private final DataInputStream in;
  private boolean hasBegun;
  private boolean isInFrame;
  private int flags;

  /** The frame's limit for a block, which is at most 4 MiB. */
  private int blockMax;

  /** The size that the frame's header declares, less the frame's output so far. */
  private long sizeLeft;

  private byte[] block = {};

  /** The end of the earlier output, followed by the current block's, whose rest is [at, end). */
  private byte[] output = {};

  private int at;
  private int end;

  /** The source must end with a frame, and is not closed. */
  public Lz4FrameInput(InputStream source) {
    in = new DataInputStream(source);
  }

  @Override
  public int read() throws IOException {
    return hasOutput() ? output[at++] & 0xff : -1;
  }

  @Override
  public int read(byte[] into, int off, int len) throws IOException {
    if (!hasOutput()) {
      return -1;
    }
    int n = Math.min(len, end - at);
    System.arraycopy(output, at, into, off, n);
    at += n;
    return n;
  }

  private boolean hasOutput() throws IOException {
    while (at == end) {
      if (isInFrame) {
        readBlock(int32());
      } else if (!beginFrame()) {
        return false;
      }
    }
    return true;
  }

  /** Reads the header of a frame, or all of a skippable one. Returns false at the source's end. */
  private boolean beginFrame() throws IOException {
    byte[] head = in.readNBytes(Integer.BYTES);
    if (head.length == 0 && hasBegun) {
      return false;
    }
    int magic = head.length < Integer.BYTES ? 0 : littleEndian(head, head.length).getInt();
    if ((magic & ~0xf) == SKIPPABLE_MAGIC) {
      in.skipNBytes(Integer.toUnsignedLong(int32()));
    } else {
      require(
          magic == MAGIC, hasBegun ? "more data follows the LZ4 frame" : "it is not an LZ4 frame");
      readDescriptor();
    }
    hasBegun = true;
    return true;
  }

  private void readDescriptor() throws IOException {
    flags = in.readUnsignedByte();
    byte[] descriptor = new byte[has(CONTENT_SIZE) ? 2 + Long.BYTES : 2];
    descriptor[0] = (byte) flags;
    in.readFully(descriptor, 1, descriptor.length - 1);
    int sizeCode = descriptor[1] >> 4;
    require(
        (flags & FIXED_MASK) == VERSION_1 && sizeCode >= 4,
        "the LZ4 frame has unsupported options");
    require(
        in.readByte() == (byte) (hash(descriptor, descriptor.length) >> 8),
        "the LZ4 header has a wrong checksum");
    sizeLeft = has(CONTENT_SIZE) ? littleEndian(descriptor, descriptor.length).getLong(2) : 0;
    blockMax = 1 << (8 + 2 * sizeCode);
    if (output.length < 2 * HISTORY + blockMax) {
      output = new byte[2 * HISTORY + blockMax];
    }
    at = end = 0;
    contentHash.reset();
    isInFrame = true;
  }

  /** Reads the block with this header. A header of 0 ends the frame. */
  private void readBlock(int header) throws IOException {
    if (header == 0) {
      require(
          !has(CONTENT_CHECKSUM) || int32() == contentHash.getValue(),
          "the LZ4 frame has a wrong checksum");
      require(!has(CONTENT_SIZE) || sizeLeft == 0, "the LZ4 frame has a wrong size");
      isInFrame = false;
      return;
    }
    int length = header & Integer.MAX_VALUE;
    require(length <= blockMax, "an LZ4 block is too long");
    if (block.length < length) {
      block = new byte[Math.min(2 * length, blockMax)];
    }
    in.readFully(block, 0, length);
    require(
        !has(BLOCK_CHECKSUMS) || int32() == hash(block, length),
        "an LZ4 block has a wrong checksum");
    if (has(INDEPENDENT)) {
      at = end = 0;
    } else if (end > 2 * HISTORY) {
      System.arraycopy(output, end - HISTORY, output, 0, HISTORY);
      at = end = HISTORY;
    }
    ByteBuffer input = littleEndian(block, length);
    try {
      if (header > 0) {
        expand(input);
      } else {
        copyLiterals(input, length);
      }
    } catch (BufferUnderflowException | IndexOutOfBoundsException e) {
      throw new IOException("an LZ4 block is invalid", e);
    }
    sizeLeft -= end - at;
    if (has(CONTENT_CHECKSUM)) {
      contentHash.update(output, at, end - at);
    }
  }

  /** Decodes sequences of literals and a match. The last sequence has only literals. */
  private void expand(ByteBuffer input) throws IOException {
    while (true) {
      int token = input.get() & 0xff;
      copyLiterals(input, length(input, token >> 4));
      if (!input.hasRemaining()) {
        return;
      }
      int match = end - input.getChar();
      require(match < end, "an LZ4 block is invalid");
      // A match may overlap its own output, in which case its bytes repeat.
      for (int left = MATCH_MIN + length(input, token & 15); left > 0; ) {
        int n = Math.min(left, end - match);
        System.arraycopy(output, match, output, end, n);
        end += n;
        left -= n;
      }
    }
  }

  private void copyLiterals(ByteBuffer input, int length) {
    input.get(output, end, length);
    end += length;
  }

  /** Completes a length of four bits. 15 is continued by bytes, up to one that is not 255. */
  private static int length(ByteBuffer input, int start) {
    int length = start;
    for (int more = start == 15 ? 255 : 0; more == 255; length += more) {
      more = input.get() & 0xff;
    }
    return length;
  }

  private boolean has(int flag) {
    return (flags & flag) != 0;
  }

  private static ByteBuffer littleEndian(byte[] bytes, int length) {
    return ByteBuffer.wrap(bytes, 0, length).order(ByteOrder.LITTLE_ENDIAN);
  }

  private int int32() throws IOException {
    return Integer.reverseBytes(in.readInt());
  }

  private int hash(byte[] bytes, int length) {
    return hashes.hash32().hash(bytes, 0, length, 0);
  }

  private static void require(boolean condition, String problem) throws IOException {
    if (!condition) {
      throw new IOException(problem);
    }
  }
}
