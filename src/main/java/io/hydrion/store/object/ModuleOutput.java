package io.hydrion.store.object;

import java.io.BufferedOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;

/** Writes an object in Redis's module encoding: a series of numbers and strings. */
public interface ModuleOutput {
  /** Writes a string's content to an output stream. */
  @FunctionalInterface
  interface Content {
    void writeTo(OutputStream out) throws IOException;
  }

  void unsigned(long number) throws IOException;

  /** Writes a signed integer. Redis tags signed integers as unsigned in RDB files too. */
  default void signed(long number) throws IOException {
    unsigned(number);
  }

  void real(double number) throws IOException;

  /** Writes a string of exactly {@code length} bytes, which need not all be in memory at once. */
  void string(long length, Content content) throws IOException;

  default void string(byte[] a, int off, int len) throws IOException {
    string(len, out -> out.write(a, off, len));
  }

  /**
   * Writes data of unknown length as a series of strings, which must be the value's last items.
   * {@link ModuleInput#chunks} reads them back.
   */
  default void chunks(Content content) throws IOException {
    OutputStream strings =
        new OutputStream() {
          private static final int CHUNK_BYTES = 64 * 1024;

          @Override
          public void write(int b) throws IOException {
            write(new byte[] {(byte) b}, 0, 1);
          }

          @Override
          public void write(byte[] a, int off, int len) throws IOException {
            for (int at = 0; at < len; at += CHUNK_BYTES) {
              string(a, off + at, Math.min(CHUNK_BYTES, len - at));
            }
          }
        };
    try (OutputStream buffered = new BufferedOutputStream(strings)) {
      content.writeTo(buffered);
    }
  }

  /** Returns an output that writes items without their type markers, for computing a digest. */
  static ModuleOutput to(OutputStream stream) {
    DataOutputStream out = new DataOutputStream(stream);
    return new ModuleOutput() {
      @Override
      public void unsigned(long number) throws IOException {
        out.writeLong(number);
      }

      @Override
      public void real(double number) throws IOException {
        out.writeDouble(number);
      }

      @Override
      public void string(long length, Content content) throws IOException {
        out.writeLong(length);
        content.writeTo(out);
      }
    };
  }
}
