package io.hydrion.store.object;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;

/**
 * Gives the items that a {@link ModuleOutput} has taken. Each method throws when the next item is
 * of another kind, or the data ends.
 */
public interface ModuleInput {
  /** Chooses where a string goes. */
  @FunctionalInterface
  interface Destination {
    /**
     * @param length in bytes; the data is long enough for that, if it is highly compressed
     */
    OutputStream open(long length) throws IOException;
  }

  /** The nine characters that name the type. */
  String moduleName();

  /** The encoding version, 0 to 1023. */
  int version();

  long unsigned() throws IOException;

  default long signed() throws IOException {
    return unsigned();
  }

  double real() throws IOException;

  /** A string as a range of an array, from position to limit; valid until the next call. */
  ByteBuffer string() throws IOException;

  /** Passes a string on in small pieces, so that it is in memory only once. */
  void string(Destination to) throws IOException;

  /** All further items, which must be strings, joined. */
  InputStream chunks();

  boolean isAtEnd();

  /** Passes on all further items. */
  void transferTo(ModuleOutput out) throws IOException;
}
