package io.hydrion.module.json.service;

import io.hydrion.memory.Budget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.json.CborReader;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonException;
import io.hydrion.module.json.JsonTextReader;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.store.object.ObjectType;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/** A document as the value of a key. A change replaces the document, so copies can share it. */
public final class JsonValue implements ObjectValue {
  private static final int TEXT_VERSION = 3;

  /** The encoding version in which Redis 8.8 saves JSON documents, as CBOR. */
  private static final int CBOR_VERSION = 4;

  public static final ObjectType TYPE = new ObjectType("ReJSON-RL", TEXT_VERSION, new Loader());

  private static final int OVERHEAD = 16;

  private Json document;

  JsonValue(Json document) {
    this.document = document;
  }

  public Json document() {
    return document;
  }

  void setDocument(Json successor) {
    document = successor;
  }

  @Override
  public ObjectType type() {
    return TYPE;
  }

  @Override
  public long bytes() {
    return OVERHEAD + document.bytes();
  }

  @Override
  public ObjectValue copy() {
    return new JsonValue(document);
  }

  /**
   * Returns the full document size. A copy initially shares the document, but keeps all of it alive
   * once the key is replaced or evicted.
   */
  @Override
  public long captureBytes() {
    return bytes();
  }

  @Override
  public void save(ModuleOutput out) throws IOException {
    out.string(
        document.length(),
        stream ->
            document.writeTo(
                (a, off, len) -> {
                  try {
                    stream.write(a, off, len);
                  } catch (IOException e) {
                    throw new UncheckedIOException(e);
                  }
                }));
  }

  private static final class Loader implements ObjectType.Loader {
    @Override
    public boolean readsLater(int version) {
      return version == CBOR_VERSION;
    }

    @Override
    public ObjectValue load(ModuleInput in, long bytesMax) throws IOException {
      if (in.version() < TEXT_VERSION) {
        throw new IOException("encoding version " + in.version() + " of ReJSON-RL is too old");
      }
      Budget budget = new Budget();
      Pieces saved = new Pieces(budget);
      in.string(
          length -> {
            checkSize(length, bytesMax);
            return saved.output();
          });
      try {
        Json document =
            in.version() == CBOR_VERSION
                ? CborReader.read(saved, budget)
                : JsonTextReader.read(saved, budget);
        checkSize(document.bytes(), bytesMax);
        return new JsonValue(document);
      } catch (JsonException e) {
        throw new IOException(e.getMessage(), e);
      }
    }

    private static void checkSize(long bytes, long bytesMax) {
      if (bytes > bytesMax) {
        throw new NoMemoryException("the document would not fit into maxmemory");
      }
    }
  }

  /**
   * Buffers a serialized document in chunks and frees each chunk once it is read, so that loading
   * does not hold the document in memory twice.
   */
  private static final class Pieces extends InputStream {
    private static final int PIECE_MAX = 32 * 1024;

    private final Deque<ByteBuffer> pieces = new ArrayDeque<>();
    private final Budget budget;

    Pieces(Budget budget) {
      this.budget = budget;
    }

    OutputStream output() {
      return new OutputStream() {
        @Override
        public void write(int b) {
          write(new byte[] {(byte) b}, 0, 1);
        }

        @Override
        public void write(byte[] a, int off, int len) {
          for (int at = 0; at < len; at += PIECE_MAX) {
            int length = Math.min(PIECE_MAX, len - at);
            budget.reserve(length);
            pieces.add(ByteBuffer.wrap(Bytes.copy(a, off + at, length)));
          }
        }
      };
    }

    private @Nullable ByteBuffer current() {
      ByteBuffer piece = pieces.peek();
      if (piece != null && !piece.hasRemaining()) {
        budget.release(pieces.remove().capacity());
      }
      return pieces.peek();
    }

    @Override
    public int read() {
      ByteBuffer piece = current();
      return piece != null ? piece.get() & 0xff : -1;
    }

    @Override
    public int read(byte[] into, int off, int len) {
      ByteBuffer piece = current();
      if (piece == null) {
        return len == 0 ? 0 : -1;
      }
      int count = Math.min(len, piece.remaining());
      piece.get(into, off, count);
      return count;
    }
  }
}
