package io.hydrion.store.object;

import java.io.BufferedOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;

/** Takes an object in Redis's module encoding: a series of numbers and strings. */
public interface ModuleOutput {
  /** Writes bytes. */
  @FunctionalInterface
  interface Content {
    void writeTo(OutputStream out) throws IOException;
  }

  void unsigned(long number) throws IOException;

  /** Redis marks these as unsigned, too. */
  default void signed(long number) throws IOException {
    unsigned(number);
  }

  void real(double number) throws IOException;

  /** A string of exactly this many bytes, which need not be in memory as a whole. */
  void string(long length, Content content) throws IOException;

  default void string(byte[] a, int off, int len) throws IOException {
    string(len, out -> out.write(a, off, len));
  }

  /** Bytes of unknown length as the last strings of a value, for {@link ModuleInput#chunks}. */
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

  /** Writes the items to a stream without their markers, for a digest. */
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
