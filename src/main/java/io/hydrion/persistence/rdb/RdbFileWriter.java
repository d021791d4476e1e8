package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.Crc64;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FormatVersion;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashSet;
import java.util.Set;

/**
 * Writes an RDB file: header, functions, keys that other threads have encoded, end. Not
 * thread-safe.
 *
 * <p>The version is part of the header, so it has to be known at the start. Types identify their
 * encoding, and Redis uses the version only to refuse newer files: the caller chooses the oldest
 * one whose readers know all values ({@link RdbWriter#versionFor}), so that others refuse the file
 * at once.
 */
public final class RdbFileWriter {
  /*
   * The file is synced as it grows, because one final sync occupies a core for 20 to 30 ms.
   */

  /** The auxiliary field with the definition of a named store. It precedes all keys. */
  public static final String STORE_FIELD = "hydrion-store";

  /**
   * The name of the RDB auxiliary field that holds a catalog entry, such as a search index
   * definition. These fields follow the store definitions.
   */
  static final String CATALOG_FIELD = "hydrion-catalog";

  /** The auxiliary field with records of the event store. It follows all keys. */
  public static final String EVENTS_FIELD = "hydrion-events";

  private static final int BUFFER = 64 * 1024;

  /** The number of bytes written between two incremental fsyncs; see {@link #syncIncrementally}. */
  private static final int SYNCED_BYTES = 4 << 20;

  private final Disk.Output file;
  private final boolean hasChecksum;
  private final RdbOutput out = new RdbOutput(false, BUFFER, this::drain);
  private final Set<FormatVersion> announced = new HashSet<>();
  private long sum;
  private long written;
  private boolean syncsOften;
  private long synced;

  /**
   * @param file is written from its current position, and not closed
   * @param withChecksum whether a checksum is written (rdbchecksum)
   */
  public RdbFileWriter(Disk.Output file, boolean withChecksum) {
    this.file = file;
    this.hasChecksum = withChecksum;
  }

  /**
   * Syncs the file repeatedly while it is written. Syncing a large file only at its end may occupy
   * the kernel for tens of milliseconds at a time, during which nothing else gets the CPU.
   */
  public void syncIncrementally() {
    syncsOften = true;
  }

  /** Writes additional data, other than keys and functions, to an RDB file. */
  @FunctionalInterface
  public interface Part {
    void write(RdbFileWriter to) throws IOException;
  }

  /** Writes the header. */
  public void head(int version) throws IOException {
    byte[] magic = RdbVersion.header(version);
    run(() -> out.bytes(magic, 0, magic.length));
  }

  /**
   * Writes the auxiliary fields of Redis 7.0.
   *
   * @param isLogBase whether the file is the base of a log of commands (aof-base)
   */
  public void writeAuxFields(
      String redisVersion, long nowSeconds, long usedMemory, Replication at, boolean isLogBase)
      throws IOException {
    writeAuxField("redis-ver", redisVersion);
    writeAuxField("redis-bits", "64");
    writeAuxField("ctime", Long.toString(nowSeconds));
    writeAuxField("used-mem", Long.toString(usedMemory));
    if (!at.id.isEmpty()) {
      writeAuxField("repl-stream-db", Integer.toString(at.database));
      writeAuxField("repl-id", at.id);
      writeAuxField("repl-offset", Long.toString(at.offset));
    }
    writeAuxField("aof-base", isLogBase ? "1" : "0");
  }

  /**
   * The position of the file in the replication stream.
   *
   * @param database the database selected by the last command; -1 when it must be selected again
   */
  public record Replication(int database, String id, long offset) {
    /** No replication position. */
    public static final Replication NONE = new Replication(-1, "", -1);
  }

  public void writeAuxField(String name, String value) throws IOException {
    writeAuxField(name, Bytes.utf8(value));
  }

  /** Writes an auxiliary field, which readers that don't know it ignore. */
  public void writeAuxField(String name, byte[] text) throws IOException {
    FormatVersion format = FieldVersions.of(name);
    if (format != null && announced.add(format)) {
      writeAuxField(name + FieldVersions.SUFFIX, Integer.toString(format.current()));
    }
    byte[] key = Bytes.utf8(name);
    run(
        () -> {
          out.u8(RdbOpcode.AUX);
          out.string(key, 0, key.length);
          out.string(text, 0, text.length);
        });
  }

  /** Writes an entry of the catalog; must follow the stores, and precede all keys. */
  public void catalogEntry(CatalogEntry entry) throws IOException {
    writeAuxField(CATALOG_FIELD, entry.text());
  }

  /** Writes the code of a function library; must precede all keys. */
  public void function(byte[] code) throws IOException {
    run(
        () -> {
          out.u8(RdbOpcode.FUNCTION_2);
          out.string(code, 0, code.length);
        });
  }

  /**
   * Writes a database's number of keys, and of those with an expiry, as a hint; must precede its
   * keys.
   */
  public void sizes(int database, long keys, long expiring) throws IOException {
    run(
        () -> {
          out.u8(RdbOpcode.DATABASE);
          out.length(database);
          out.u8(RdbOpcode.SIZES);
          out.length(keys);
          out.length(expiring);
        });
  }

  /**
   * Appends keys that an {@link RdbKeyWriter} has encoded. If an output was drained in the middle
   * of a key, only the rest of that key may follow.
   */
  public void append(byte[] a, int off, int len) throws IOException {
    if (len <= BUFFER / 4) {
      run(() -> out.bytes(a, off, len));
    } else {
      flush();
      write(a, off, len);
    }
  }

  /** Writes the end of the file, and flushes. */
  public void finish() throws IOException {
    run(() -> out.u8(RdbOpcode.END));
    flush();
    byte[] end = new byte[Long.BYTES];
    Bytes.putLong(end, 0, hasChecksum ? sum : 0);
    file.write(end, 0, end.length);
    written += end.length;
  }

  /** Passes everything written to the operating system. */
  public void flush() throws IOException {
    write(out.array(), 0, out.size());
    out.clear();
  }

  /** Syncs what has been flushed. */
  public void sync() throws IOException {
    file.sync();
  }

  /** The length of the file, including what has not been flushed. */
  public long size() {
    return written + out.size();
  }

  private void write(byte[] a, int off, int len) throws IOException {
    if (hasChecksum) {
      sum = Crc64.update(sum, a, off, len);
    }
    file.write(a, off, len);
    written += len;
    if (syncsOften && written - synced >= SYNCED_BYTES) {
      file.sync();
      synced = written;
    }
  }

  private void drain(byte[] a, int length) {
    try {
      write(a, 0, length);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void run(Runnable writing) throws IOException {
    try {
      writing.run();
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }
}
