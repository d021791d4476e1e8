package io.hydrion.replication;

import io.hydrion.protocol.RespClient;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import java.io.EOFException;
import java.io.IOException;
import java.util.Arrays;
import java.util.function.IntConsumer;

/**
 * Receives the RDB snapshot of a full sync, which has either a known size or an EOF marker. Not
 * thread-safe.
 */
public final class SnapshotTransfer {
  /**
   * The version announced with REPLCONF VERSION. A Valkey primary sends only RDB files that the
   * announced version can read.
   */
  public static final String VALKEY_VERSION = "9.1.2";

  private static final int MARK_LENGTH = 40;
  private static final int BUFFER = 256 * 1024;

  /**
   * The maximum number of keepalive newlines accepted while the primary prepares its snapshot. At
   * one per second, this lasts for days.
   */
  private static final int PAUSES_MAX = 1_000_000;

  private final RespClient client;
  private final IntConsumer counter;
  private final long size;
  private final byte[] mark;

  private SnapshotTransfer(RespClient client, IntConsumer counter, long size, byte[] mark) {
    this.client = client;
    this.counter = counter;
    this.size = size;
    this.mark = mark;
  }

  /**
   * Waits for the RDB transfer to begin.
   *
   * @param counter gets the number of bytes of each read
   */
  public static SnapshotTransfer begin(RespClient client, IntConsumer counter) throws IOException {
    String head = line(client);
    if (head.startsWith("$EOF:") && head.length() == "$EOF:".length() + MARK_LENGTH) {
      return new SnapshotTransfer(client, counter, 0, Bytes.of(head.substring("$EOF:".length())));
    }
    byte[] size = Bytes.of(head.substring(1));
    if (!head.startsWith("$") || !Bytes.isLong(size, 0, size.length) || head.startsWith("$-")) {
      throw new IOException("Bad protocol from MASTER, an RDB snapshot was expected: " + head);
    }
    return new SnapshotTransfer(client, counter, Long.parseLong(head.substring(1)), Bytes.EMPTY);
  }

  /** Reads the next line. A busy primary sends empty lines as keepalives. */
  public static String line(RespClient client) throws IOException {
    for (int i = 0; i < PAUSES_MAX; i++) {
      String line = client.line();
      if (!line.isEmpty()) {
        return line;
      }
    }
    throw new IOException("nothing but empty lines");
  }

  /** Everything that the primary sends from here on. */
  public static Disk.Input stream(RespClient client, IntConsumer counter) {
    return new Received(client, counter, Long.MAX_VALUE);
  }

  /** Returns the snapshot's size in bytes, or 0 if unknown. */
  public long size() {
    return size;
  }

  public Disk.Input input() {
    return new Received(client, counter, mark.length > 0 ? Long.MAX_VALUE : size);
  }

  /** Receives the bytes of the RDB snapshot in order. */
  @FunctionalInterface
  public interface Sink {
    void write(byte[] a, int length) throws IOException;
  }

  /**
   * Copies the RDB snapshot to a sink without parsing it. The primary must send nothing after the
   * snapshot.
   */
  public void drainTo(Sink sink) throws IOException {
    Disk.Input in = input();
    byte[] buffer = new byte[BUFFER];
    int held = 0; // the last bytes are held back, because they may be the EOF marker
    long left = size;
    while (mark.length == 0 ? left > 0 : !Arrays.equals(buffer, 0, held, mark, 0, mark.length)) {
      int n = in.read(buffer, held, buffer.length - held);
      if (n < 0) {
        throw new EOFException("closed by the primary");
      }
      left -= n;
      int passed = Math.max(0, held + n - mark.length);
      held += n - passed;
      sink.write(buffer, passed);
      System.arraycopy(buffer, passed, buffer, 0, held);
    }
  }

  /**
   * Verifies the end of the RDB transfer.
   *
   * @param rest the input that remains after parsing the RDB data
   * @return the replication stream that follows the transfer
   */
  public Disk.Input end(Disk.Input rest) throws IOException {
    if (mark.length == 0) {
      if (rest.read(new byte[1], 0, 1) >= 0) {
        throw new IOException("The RDB transfer has trailing data");
      }
      return stream(client, counter);
    }
    byte[] found = new byte[MARK_LENGTH];
    for (int at = 0; at < found.length; ) {
      int n = rest.read(found, at, found.length - at);
      if (n < 0) {
        throw new EOFException("closed by the primary");
      }
      at += n;
    }
    if (!Arrays.equals(found, mark)) {
      throw new IOException("The RDB transfer does not end with its EOF mark");
    }
    return rest;
  }

  /** An input that reads up to a given number of bytes from the primary. */
  private static final class Received implements Disk.Input {
    private final RespClient client;
    private final IntConsumer counter;
    private final long size;
    private long left;

    Received(RespClient client, IntConsumer counter, long size) {
      this.client = client;
      this.counter = counter;
      this.size = size;
      left = size;
    }

    @Override
    public int read(byte[] into, int off, int len) throws IOException {
      if (left == 0) {
        return -1;
      }
      int n = client.read(into, off, (int) Math.min(len, left));
      left -= Math.max(0, n);
      counter.accept(Math.max(0, n));
      return n;
    }

    @Override
    public long size() {
      return size;
    }

    @Override
    public void close() {}
  }
}
