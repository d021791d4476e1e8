package io.hydrion.store.object;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;

/**
 * Reads the numbers and strings that a {@link ModuleOutput} has written. Each method throws if the
 * next item has another type or the data ends.
 */
public interface ModuleInput {
  /** Provides the output stream into which a string is read. */
  @FunctionalInterface
  interface Destination {
    /**
     * @param length the string's declared length in bytes. It is untrusted: the only check is that
     *     the remaining input could decompress to that many bytes.
     */
    OutputStream open(long length) throws IOException;
  }

  /** The nine-character name of the Redis module type. */
  String moduleName();

  /** The encoding version, 0 to 1023. */
  int version();

  long unsigned() throws IOException;

  default long signed() throws IOException {
    return unsigned();
  }

  double real() throws IOException;

  /**
   * Reads a string, as the range from the buffer's position to its limit. Valid until the next
   * call.
   */
  ByteBuffer string() throws IOException;

  /** Streams a string to the destination in small pieces, so that it is in memory only once. */
  void string(Destination to) throws IOException;

  /** Returns all remaining items, which must be strings, as one concatenated input stream. */
  InputStream chunks();

  boolean isAtEnd();

  /** Copies all remaining items to the output. */
  void transferTo(ModuleOutput out) throws IOException;
}
