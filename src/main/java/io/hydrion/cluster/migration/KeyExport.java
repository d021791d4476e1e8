package io.hydrion.cluster.migration;

import io.hydrion.persistence.rdb.RdbToCommands;
import io.hydrion.replication.BacklogReader;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.util.Arrays;
import java.util.BitSet;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Exports the keys of slots as commands: first those that recreate a snapshot, and then those of
 * the replication stream that change the slots.
 */
final class KeyExport implements SlotContents.Export {
  /** The size of a chunk. The target acknowledges each chunk before the next is sent. */
  private static final int CHUNK_BYTES = 256 * 1024;

  /** Commands pause once the target lags by less than this. */
  private static final int CLOSE_BYTES = 64 * 1024;

  private static final long WAIT_NANOS = 200_000;

  private final MigrationContext server;
  private final BitSet slots;
  private final SlotContents.Sink to;
  private final BooleanSupplier isAborted;
  private final Sender sender = new Sender();
  private final SlotFilter filter;

  /** The changes since the snapshot; null before it. */
  private @Nullable BacklogReader changes;

  KeyExport(
      MigrationContext server, BitSet slots, SlotContents.Sink to, BooleanSupplier isAborted) {
    this.isAborted = isAborted;
    this.server = server;
    this.slots = slots;
    this.to = to;
    filter = new SlotFilter(server.context(), slots, sender);
  }

  @Override
  public void send() throws IOException {
    if (changes == null) {
      server
          .snapshots()
          .readSlots(
              slots,
              () -> changes = server.replication().history().tail(),
              rdb -> RdbToCommands.convert(rdb, sender, -1, isAborted),
              isAborted);
    } else {
      sendChanges(changes);
    }
    sender.flush();
  }

  private void sendChanges(BacklogReader from) throws IOException {
    for (long left = from.behind(); left > 0; ) {
      if (isAborted.getAsBoolean()) {
        throw new IOException("aborted");
      }
      byte[] piece = from.read();
      if (piece == null) {
        LockSupport.parkNanos(WAIT_NANOS); // the backlog is being read from disk
      } else {
        filter.take(piece);
        left -= piece.length;
      }
    }
  }

  @Override
  public boolean isBehind() {
    return changes == null || changes.behind() > CLOSE_BYTES;
  }

  @Override
  public void close() {
    filter.close();
    if (changes != null) {
      changes.close();
    }
  }

  /** An output that sends its bytes to the migration target in fixed-size chunks. */
  private final class Sender implements Disk.Pipe {
    private final byte[] buffer = new byte[CHUNK_BYTES];
    private int used;
    private long sent;

    @Override
    public void write(byte[] a, int off, int len, int kept) throws IOException {
      for (int done = 0; done < kept; ) {
        int n = Math.min(kept - done, CHUNK_BYTES - used);
        System.arraycopy(a, off + done, buffer, used, n);
        used += n;
        done += n;
        if (used == CHUNK_BYTES) {
          flush();
        }
      }
    }

    void flush() throws IOException {
      if (used > 0) {
        byte[] body = Arrays.copyOf(buffer, used);
        used = 0;
        to.accept(body);
        sent += body.length;
      }
    }

    @Override
    public long size() {
      return sent + used;
    }
  }
}
