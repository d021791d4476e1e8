package io.hydrion.module.event.http;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.vertx.core.buffer.Buffer;
import java.io.IOException;
import java.io.InputStream;
import java.util.zip.GZIPInputStream;
import java.util.zip.ZipException;

/**
 * A compressed gRPC message: one gzip member, whose trailer tells its length. So it can be refused,
 * or counted, before it is decompressed.
 */
final class GzipMessage extends GZIPInputStream {
  /**
   * The highest compression ratio that Deflate can achieve. A gzip message that claims more is
   * rejected.
   */
  private static final int RATIO_MAX = 1032;

  private boolean isReading;

  private GzipMessage(ByteString payload) throws IOException {
    super(payload.newInput());
  }

  /** The decompressed length that the trailer states. */
  static long length(Buffer payload) throws IOException {
    int trailer = payload.length() - Integer.BYTES;
    if (trailer < 0 || payload.getUnsignedIntLE(trailer) > (long) RATIO_MAX * payload.length()) {
      throw new ZipException("it is not in gzip format");
    }
    return payload.getUnsignedIntLE(trailer);
  }

  /** Decompresses exactly {@link #length} bytes, for which the caller has reserved memory. */
  static ByteString decompress(ByteString payload, int length) throws IOException {
    try (InputStream in = new GzipMessage(payload)) {
      byte[] bytes = new byte[length];
      if (in.readNBytes(bytes, 0, length) < length || in.read() >= 0) {
        throw new ZipException("its length is wrong");
      }
      return UnsafeByteOperations.unsafeWrap(bytes);
    }
  }

  /**
   * Rejects input with several gzip members. The JDK calls this method recursively for each member,
   * which could overflow the stack.
   */
  @Override
  public int read(byte[] into, int off, int len) throws IOException {
    if (isReading) {
      throw new ZipException("it has more than one gzip member");
    }
    isReading = true;
    int count = super.read(into, off, len);
    isReading = false;
    return count;
  }
}
