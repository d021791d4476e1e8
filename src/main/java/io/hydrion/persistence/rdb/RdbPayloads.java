package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.store.Partition;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads the keys of an RDB file as payloads for RESTORE, with each value's bytes as they are. One
 * value at a time is in memory. Not thread-safe.
 */
public final class RdbPayloads {
  private static final int VALUE_MAX = Integer.MAX_VALUE - 1024 * 1024;
  private static final int KEPT_MAX = 8 * RdbFileReader.WINDOW_MAX;
  private static final int FOOT = 10;

  /** Receives the content of the file in order. */
  public interface Sink {
    void key(Key key) throws IOException;

    void function(byte[] code) throws IOException;

    void auxField(String name, RdbString value) throws IOException;

    default void catalogEntry(CatalogEntry entry) throws IOException {}

    default void moduleAux(ModuleInput aux) throws IOException {}

    /** The next key has a value of this module type. */
    default void moduleType(String name, int version) throws IOException {}
  }

  /**
   * A key from an RDB file with its RESTORE payload. The metadata is defined as in {@link
   * RdbFileSink#beginKey}.
   */
  public record Key(
      int database,
      byte[] name,
      long expireAt,
      long idleSeconds,
      int frequency,
      boolean isBlessed,
      RdbOutput payload) {
    private int type() {
      return payload.array()[0];
    }

    /** Returns whether the key has an expiry, or has hash fields that expire. */
    public boolean mayExpire() {
      return expireAt != Partition.NEVER || hasExpiringFields();
    }

    private boolean hasExpiringFields() {
      return type() >= RdbType.HASH_METADATA_DRAFT && type() <= RdbType.HASH_LISTPACK_EX;
    }

    /** Returns whether the key has expired, or is a hash whose fields all have. */
    public boolean hasExpired(long nowMillis) {
      if (expireAt <= nowMillis) {
        return true;
      } else if (!hasExpiringFields()) {
        return false;
      }
      boolean[] hasLiveField = {false};
      readValue(
          new IgnoredValue() {
            @Override
            public void hashField(RdbString field, RdbString value, long fieldExpireAt) {
              hasLiveField[0] |= fieldExpireAt > nowMillis;
            }
          });
      return !hasLiveField[0];
    }

    /** Passes the key's value to the consumer if it has a module type. */
    public void readObject(Consumer<ModuleInput> to) {
      if (type() == RdbType.MODULE_2) {
        readValue(
            new IgnoredValue() {
              @Override
              public void object(ModuleInput saved) {
                to.accept(saved);
              }
            });
      }
    }

    private void readValue(ValueSink sink) {
      int end = payload.size() - FOOT;
      new RdbReader(payload.array(), 0, end, Bytes.getShort(payload.array(), end), sink)
          .readValue();
    }

    /**
     * Returns whether the value is a collection, which {@link #writeCommands} can split into
     * several commands.
     */
    public boolean hasElements() {
      return type() != RdbType.STRING && type() != RdbType.MODULE_2;
    }

    /** Writes SELECT 0, and commands that build the key from a few elements at a time. */
    public void writeCommands(Disk.Output to) throws IOException {
      int end = payload.size() - FOOT;
      int version = Bytes.getShort(payload.array(), end);
      byte[] head = RdbVersion.header(version);
      RdbOutput file = new RdbOutput(false, payload.size() + name.length + 64, null);
      file.bytes(head, 0, head.length);
      file.u8(RdbOpcode.EXPIRY_MILLIS);
      file.int64(expireAt == Partition.NEVER ? -1 : expireAt);
      file.u8(type());
      file.string(name, 0, name.length);
      file.bytes(payload.array(), 1, end - 1);
      file.u8(RdbOpcode.END);
      file.int64(0); // a zero checksum disables verification
      RdbToCommands.convert(
          () -> new BufferInput(ByteBuffer.wrap(file.array(), 0, file.size())),
          to,
          -1,
          () -> false);
    }
  }

  private final Disk.Input file;
  private final RdbFileReader reader;

  /** The bytes that the reader has fetched, from the offset {@link #keptFrom} on. */
  private byte[] kept = Bytes.EMPTY;

  private long keptFrom;
  private int keptLength;

  /** The file offset of the value being read, or -1 between values. */
  private long valueFrom = -1;

  private boolean isOver;

  private RdbPayloads(Disk.Input file) {
    this.file = file;
    reader = new RdbFileReader(new Recorder(), true);
  }

  /**
   * Reads to the end of the RDB data.
   *
   * @param file is not closed
   * @param wanted selects by name the keys to pass to the sink
   * @return the rest of the file
   * @throws IOException also when the data is invalid
   */
  public static Disk.Input read(Disk.Input file, Predicate<byte[]> wanted, Sink sink)
      throws IOException {
    DecompressingInput data = new DecompressingInput(file);
    RdbPayloads payloads = new RdbPayloads(data);
    try (data) {
      payloads.reader.read(payloads.new Keys(wanted, sink));
      data.finish();
    } catch (RdbFormatException e) {
      throw new IOException(e.getMessage(), e);
    }
    payloads.isOver = true;
    payloads.kept = Bytes.EMPTY;
    return payloads.reader.rest();
  }

  private final class Recorder implements Disk.Input {
    @Override
    public int read(byte[] into, int off, int len) throws IOException {
      int n = file.read(into, off, len);
      if (n > 0 && !isOver) {
        compact(n);
        System.arraycopy(into, off, kept, keptLength, n);
        keptLength += n;
      }
      return n;
    }

    /**
     * Discards the buffered bytes that precede the value being read, and ensures space for {@code
     * more} bytes.
     */
    private void compact(int more) throws IOException {
      int dropped = (int) ((valueFrom < 0 ? reader.offset() : valueFrom) - keptFrom);
      if (dropped > 0) {
        keptFrom += dropped;
        keptLength -= dropped;
        System.arraycopy(kept, dropped, kept, 0, keptLength);
      }
      long needed = (long) keptLength + more;
      if (needed > VALUE_MAX) {
        throw new IOException("a single value has more than 2 GB");
      } else if (needed > kept.length || (kept.length > KEPT_MAX && needed < KEPT_MAX / 2)) {
        kept = Arrays.copyOf(kept, (int) Math.min(needed + needed / 2, VALUE_MAX));
      }
    }

    @Override
    public long size() {
      return file.size();
    }

    @Override
    public void close() {}
  }

  private interface Step {
    void run() throws IOException;
  }

  /**
   * Re-encodes a hash whose field names are in a shared template as an ordinary RDB hash, because
   * the template may be elsewhere in the file and so missing from the RESTORE payload.
   */
  private static final class PlainHash extends IgnoredValue {
    private final RdbOutput fields = new RdbOutput(false);
    private long count;

    @Override
    public void hashField(RdbString field, RdbString value, long expireAt) {
      fields.string(field.bytes(), field.offset(), field.length());
      fields.string(value.bytes(), value.offset(), value.length());
      count++;
    }

    void writeTo(RdbOutput payload) {
      payload.u8(RdbType.HASH);
      payload.length(count);
      payload.bytes(fields.array(), 0, fields.size());
    }
  }

  private final class Keys implements RdbFileSink {
    private final Predicate<byte[]> wanted;
    private final Sink sink;
    private @Nullable Key key;
    private @Nullable PlainHash plainHash;
    private byte[] contentType = Bytes.EMPTY;

    Keys(Predicate<byte[]> wanted, Sink sink) {
      this.wanted = wanted;
      this.sink = sink;
    }

    @Override
    public ValueSink beginKey(
        int database, RdbString name, long expireAt, long idleSeconds, int frequency) {
      byte[] copy = name.copy();
      if (wanted.test(copy)) {
        key =
            new Key(
                database,
                copy,
                expireAt,
                idleSeconds,
                frequency,
                reader.isBlessed(),
                new RdbOutput(false));
        contentType = reader.isString() ? reader.contentType() : Bytes.EMPTY;
        if (RdbType.isTemplateHash(reader.type())) {
          plainHash = new PlainHash();
          return plainHash;
        }
        valueFrom = reader.offset();
      }
      return IgnoredValue.INSTANCE;
    }

    @Override
    public boolean takesModuleValue(String module, int version) {
      if (key != null) {
        unchecked(() -> sink.moduleType(module, version));
      }
      return true;
    }

    @Override
    public void endKey() {
      Key whole = key;
      if (whole != null) {
        if (plainHash != null) {
          plainHash.writeTo(whole.payload);
        } else {
          whole.payload.u8(reader.type());
          whole.payload.bytes(
              kept, (int) (valueFrom - keptFrom), (int) (reader.offset() - valueFrom));
        }
        ContentTypes.write(whole.payload, contentType);
        RdbWriter.endPayload(whole.payload, reader.version());
        dropKey();
        unchecked(() -> sink.key(whole));
      }
    }

    @Override
    public void dropKey() {
      key = null;
      plainHash = null;
      valueFrom = -1;
    }

    @Override
    public void function(RdbString code) {
      unchecked(() -> sink.function(code.copy()));
    }

    @Override
    public void auxField(RdbString name, RdbString value) {
      unchecked(() -> sink.auxField(name.text(), value));
    }

    @Override
    public void catalogEntry(CatalogEntry entry) {
      unchecked(() -> sink.catalogEntry(entry));
    }

    @Override
    public void moduleAux(ModuleInput aux) {
      unchecked(() -> sink.moduleAux(aux));
    }

    /**
     * Runs a step and wraps any IOException in an unchecked exception, which the RDB reader
     * unwraps.
     */
    private static void unchecked(Step step) {
      try {
        step.run();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
