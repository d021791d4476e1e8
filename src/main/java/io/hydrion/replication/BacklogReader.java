package io.hydrion.replication;

import io.hydrion.persistence.log.Journal;
import io.hydrion.replication.Backlog.Position;
import java.io.Closeable;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Reads the replication stream within this process, from a given moment. Unread data stays in the
 * replicas' backlog, so a slow reader costs no more than a slow replica. Confined to one thread.
 */
public final class BacklogReader implements Closeable {
  private final Journal journal;
  private final Backlog backlog;
  private final Position position;
  private final Runnable onClose;

  BacklogReader(Journal journal, Backlog backlog, Position position, Runnable onClose) {
    this.journal = journal;
    this.backlog = backlog;
    this.position = position;
    this.onClose = onClose;
  }

  /**
   * Returns the next bytes of the replication stream, or null if there are none yet.
   *
   * @throws IOException if the backlog no longer has them
   */
  public byte @Nullable [] read() throws IOException {
    byte[] piece = backlog.read(position);
    if (position.isLost()) {
      throw new IOException("too many changes to keep them");
    }
    return piece;
  }

  /** How many bytes have not been read. */
  public long behind() {
    journal.flush();
    return backlog.behind(position);
  }

  @Override
  public void close() {
    backlog.close(position);
    onClose.run();
  }
}
