package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbInput;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.function.Consumer;

/** Module data in RDB files: an ID, then numbers and strings, each after a marker of its kind. */
public final class RdbModules {
  /** The type tag that precedes an unsigned integer in RDB module data. */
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

  /** Strings up to this length are buffered whole, so that they can be compressed. */
  private static final int GATHERED_MAX = 128 * 1024;

  private RdbModules() {}

  /** Writes the numbers and strings that make up a serialized module value. */
  interface Items {
    void writeTo(ModuleOutput out) throws IOException;
  }

  /** Writes a module value after its RDB type. */
  static void write(RdbOutput out, String module, int version, Items items) {
    out.length(id(module, version));
    try {
      items.writeTo(new Output(out));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    out.length(END);
  }

  static long id(String module, int version) {
    long id = 0;
    for (int i = 0; i < NAME_LENGTH; i++) {
      id = id << 6 | LETTERS.indexOf(module.charAt(i));
    }
    return id << VERSION_BITS | version;
  }

  /**
   * Opens module-serialized data embedded in a command, which has neither a module ID nor an end
   * marker.
   */
  public static ModuleInput open(String module, int version, byte[] bytes, int from, int to) {
    return new Input(new RdbInput(bytes, from, to), id(module, version));
  }

  private record Output(RdbOutput out) implements ModuleOutput {
    @Override
    public void unsigned(long number) {
      out.length(UNSIGNED);
      out.length(number);
    }

    @Override
    public void real(double number) {
      out.length(DOUBLE);
      out.binaryDouble(number);
    }

    @Override
    public void string(byte[] a, int off, int len) {
      out.length(STRING);
      out.string(a, off, len);
    }

    @Override
    public void string(long length, Content content) throws IOException {
      if (length <= GATHERED_MAX && out.compresses()) {
        ByteArrayOutputStream gathered = new ByteArrayOutputStream((int) length);
        content.writeTo(gathered);
        requireLength(gathered.size(), length);
        string(gathered.toByteArray(), 0, gathered.size());
        return;
      }
      out.length(STRING);
      out.length(length);
      out.expect(length);
      long from = out.position();
      content.writeTo(
          new OutputStream() {
            @Override
            public void write(int b) {
              out.u8(b);
            }

            @Override
            public void write(byte[] a, int off, int len) {
              out.bytes(a, off, len);
            }
          });
      requireLength(out.position() - from, length);
    }

    private static void requireLength(long written, long announced) {
      if (written != announced) {
        throw new IllegalStateException(written + " bytes in a string of " + announced);
      }
    }
  }

  /** Passes a module's data, whose ID has been read, to a reader. */
  static void read(RdbInput in, long id, Consumer<ModuleInput> reader) {
    Input items = new Input(in, id);
    reader.accept(items);
    skip(in, items.peek()); // skip any module data that the reader left unread
  }

  /** Skips the rest of the data that {@link #read} has passed to a reader, with its end marker. */
  static void skipRest(ModuleInput data) {
    Input items = (Input) data;
    skip(items.in, items.peek());
    items.mark = END;
  }

  private static final class Input implements ModuleInput {
    private final RdbInput in;
    private final long id;
    private final RdbString text = new RdbString();
    private long mark;
    private boolean hasMark;

    /** The part of the last string that {@link #chunks} has not delivered yet. */
    private ByteBuffer chunk = ByteBuffer.allocate(0);

    Input(RdbInput in, long id) {
      this.in = in;
      this.id = id;
    }

    /** Returns the type marker of the next item of module data, without consuming the item. */
    long peek() {
      if (!hasMark) {
        mark = in.length();
        hasMark = true;
      }
      return mark == SIGNED ? UNSIGNED : mark;
    }

    private RdbInput next(int kind) {
      if (peek() != kind) {
        throw new RdbFormatException("unexpected kind " + mark + " of data of a module");
      }
      hasMark = false;
      return in;
    }

    @Override
    public String moduleName() {
      return name(id);
    }

    @Override
    public int version() {
      return RdbModules.version(id);
    }

    @Override
    public long unsigned() {
      return next(UNSIGNED).length();
    }

    @Override
    public double real() {
      return next(DOUBLE).binaryDouble();
    }

    @Override
    public ByteBuffer string() {
      next(STRING).string(text);
      return ByteBuffer.wrap(text.bytes(), text.offset(), text.length());
    }

    @Override
    public void string(Destination to) throws IOException {
      next(STRING).transferString(to);
    }

    @Override
    public boolean isAtEnd() {
      return !chunk.hasRemaining() && peek() == END;
    }

    @Override
    public InputStream chunks() {
      return new InputStream() {
        @Override
        public int read() {
          byte[] one = new byte[1];
          return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] into, int off, int len) {
          while (!chunk.hasRemaining() && len > 0) {
            if (isAtEnd()) {
              return -1;
            }
            chunk = string();
          }
          int n = Math.min(chunk.remaining(), len);
          chunk.get(into, off, n);
          return n;
        }
      };
    }

    @Override
    public void transferTo(ModuleOutput out) throws IOException {
      while (!isAtEnd()) {
        if (peek() == UNSIGNED) {
          out.unsigned(unsigned());
        } else if (peek() == DOUBLE) {
          out.real(real());
        } else {
          next(STRING).string(text);
          out.string(text.bytes(), text.offset(), text.length());
        }
      }
    }
  }

  static int version(long id) {
    return (int) id & (1 << VERSION_BITS) - 1;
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

  /** Skips a module's serialized data up to its end marker. */
  static void skip(RdbInput in) {
    skip(in, in.length());
  }

  private static void skip(RdbInput in, long firstMark) {
    for (long mark = firstMark; mark != END; mark = in.length()) {
      if (mark == SIGNED || mark == UNSIGNED) {
        in.length();
      } else if (mark == FLOAT) {
        in.skip(4);
      } else if (mark == DOUBLE) {
        in.skip(8);
      } else if (mark == STRING) {
        try {
          in.transferString(length -> OutputStream.nullOutputStream());
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        }
      } else {
        throw new RdbFormatException("unknown kind " + mark + " of data of a module");
      }
    }
  }
}
