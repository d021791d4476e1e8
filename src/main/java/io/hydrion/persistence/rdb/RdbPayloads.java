package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Arrays;

/** Reads the keys of an RDB file as payloads for RESTORE, one at a time. */
public final class RdbPayloads extends IgnoredKeys {
  private static final int BUFFER = 64 * 1024;

  /** Takes the content of a file. */
  public interface Receiver {
    /**
     * @param expireAt ms since the epoch, or {@link io.hydrion.store.Partition#NEVER}
     */
    void key(byte[] name, long expireAt, byte[] payload) throws IOException;

    void auxField(String name, byte[] value) throws IOException;
  }

  private final RdbFileReader reader;
  private final Disk.RandomInput file;
  private final Receiver receiver;
  private final byte[] buffer = new byte[BUFFER];

  // The current key:
  private byte[] name = Bytes.EMPTY;
  private byte[] contentType = Bytes.EMPTY;
  private long expireAt;
  private long valueOffset;

  private RdbPayloads(RdbFileReader reader, Disk.RandomInput file, Receiver receiver) {
    this.reader = reader;
    this.file = file;
    this.receiver = receiver;
  }

  /** Checks all of a file first, so that the receiver gets nothing of a damaged one. */
  public static void read(Disk disk, Path path, Receiver receiver) throws IOException {
    try (Disk.Input checked = disk.open(path);
        Disk.Input in = disk.open(path);
        Disk.RandomInput values = disk.openRandom(path)) {
      new RdbFileReader(checked, true).read(new IgnoredKeys());
      RdbFileReader reader = new RdbFileReader(in, false);
      reader.read(new RdbPayloads(reader, values, receiver));
    } catch (RdbFormatException e) {
      throw new IOException(path + " is damaged: " + e.getMessage(), e);
    }
  }

  @Override
  public ValueSink beginKey(
      int database, RdbString key, long expiry, long idleSeconds, int frequency) {
    name = key.copy();
    expireAt = expiry;
    contentType = reader.contentType();
    valueOffset = reader.offset();
    return IgnoredValue.INSTANCE;
  }

  @Override
  public void endKey() {
    try {
      RdbOutput payload = new RdbOutput(false);
      payload.u8(reader.type());
      for (long at = valueOffset; at < reader.offset(); ) {
        int n = file.read(at, buffer, 0, (int) Math.min(BUFFER, reader.offset() - at));
        if (n < 0) {
          throw new EOFException("the file has become shorter");
        }
        payload.bytes(buffer, 0, n);
        at += n;
      }
      ContentTypes.write(payload, contentType);
      RdbWriter.endPayload(payload, reader.version());
      receiver.key(name, expireAt, Arrays.copyOf(payload.array(), payload.size()));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void auxField(RdbString field, RdbString value) {
    try {
      receiver.auxField(field.text(), value.copy());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
