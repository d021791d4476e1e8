package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbInput;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.persistence.rdb.encoding.RdbString;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;

/**
 * Module data in RDB files. That of our object values is a series of strings; other data is
 * skipped.
 */
final class RdbModules {
  /** The marker of an unsigned number. */
  static final int UNSIGNED = 2;

  private static final int END = 0;
  private static final int SIGNED = 1;
  private static final int FLOAT = 3;
  private static final int DOUBLE = 4;
  private static final int STRING = 5;

  private static final String LETTERS =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  private static final int NAME_LENGTH = 9;
  private static final int VERSION_BITS = 10;

  private static final int CHUNK_BYTES = 64 * 1024;

  private RdbModules() {}

  /** Writes the bytes of an object. */
  interface Content {
    void writeTo(OutputStream out) throws IOException;
  }

  /** Writes a module value after its RDB type. */
  static void write(RdbOutput out, String module, Content content) {
    long id = 0;
    for (int i = 0; i < NAME_LENGTH; i++) {
      id = id << 6 | LETTERS.indexOf(module.charAt(i));
    }
    out.length(id << VERSION_BITS);
    OutputStream strings =
        new OutputStream() {
          @Override
          public void write(int b) {
            write(new byte[] {(byte) b}, 0, 1);
          }

          @Override
          public void write(byte[] a, int off, int len) {
            for (int at = 0; at < len; at += CHUNK_BYTES) {
              out.length(STRING);
              out.string(a, off + at, Math.min(CHUNK_BYTES, len - at));
            }
          }
        };
    try (OutputStream buffered = new BufferedOutputStream(strings)) {
      content.writeTo(buffered);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    out.length(END);
  }

  /** Passes one of our module values, whose ID has been read, to a sink. */
  static void read(RdbInput in, String module, ValueSink sink) {
    Strings strings = new Strings(in);
    sink.object(module, strings);
    while (strings.next()) {} // what the sink has not wanted
  }

  /** The concatenated strings of a module value. */
  private static final class Strings extends InputStream {
    private final RdbInput in;
    private final RdbString chunk = new RdbString();
    private int left;
    private boolean isAtEnd;

    Strings(RdbInput in) {
      this.in = in;
    }

    boolean next() {
      long mark = isAtEnd ? END : in.length();
      isAtEnd = mark == END;
      if (mark == STRING) {
        in.string(chunk);
        left = chunk.length();
      } else if (!isAtEnd) {
        throw new RdbFormatException("unexpected kind " + mark + " of data of a module");
      }
      return !isAtEnd;
    }

    @Override
    public int read() {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] into, int off, int len) {
      while (left == 0 && len > 0) {
        if (!next()) {
          return -1;
        }
      }
      int n = Math.min(left, len);
      System.arraycopy(chunk.bytes(), chunk.offset() + chunk.length() - left, into, off, n);
      left -= n;
      return n;
    }
  }

  /** The name in a type ID: nine letters of six bits, then the encoding version. */
  static String name(long id) {
    char[] name = new char[NAME_LENGTH];
    long rest = id >>> VERSION_BITS;
    for (int i = NAME_LENGTH - 1; i >= 0; i--) {
      name[i] = LETTERS.charAt((int) rest & 63);
      rest >>>= 6;
    }
    return new String(name);
  }

  /** Skips marked numbers and strings, up to the end marker. */
  static void skip(RdbInput in, RdbString s) {
    while (true) {
      long mark = in.length();
      if (mark == END) {
        return;
      } else if (mark == SIGNED || mark == UNSIGNED) {
        in.length();
      } else if (mark == FLOAT) {
        in.skip(4);
      } else if (mark == DOUBLE) {
        in.skip(8);
      } else if (mark == STRING) {
        in.string(s);
      } else {
        throw new RdbFormatException("unknown kind " + mark + " of data of a module");
      }
    }
  }
}
