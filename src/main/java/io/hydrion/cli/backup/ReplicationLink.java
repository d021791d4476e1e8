package io.hydrion.cli.backup;

import static java.util.Objects.requireNonNull;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.replication.SnapshotTransfer;
import io.hydrion.tool.Tool;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * Acts as a replica of one source primary. It only spools what the primary sends, so a slow target
 * can exceed neither the primary's {@code repl-timeout} nor its limit on a replica's output. One
 * thread runs it; others may use the remaining methods.
 */
final class ReplicationLink implements Closeable {
  private static final int READ_BYTES = 64 * 1024;

  /** How long to keep trying to reconnect to a source primary after the link breaks. */
  private static final int RESUME_SECONDS = 120;

  /** One connection to a primary. Offsets of different primaries may mean different writes. */
  record Peer(Member node, NodeClient client, boolean isOfCluster) {}

  final BitSet slots;
  final ByteSpool snapshot;

  /** The commands after the snapshot, without a gap across reconnections. */
  final ByteSpool stream;

  private final Deployment source;
  private final Progress progress;
  private volatile @Nullable Peer peer;
  private volatile boolean isClosed;

  /** The replication offset of the snapshot; set before its first byte is spooled. */
  private volatile long start;

  /** The replication offset at the end of {@link #stream}. */
  private volatile long received = -1;

  /** The replication offset up to which the target has all writes. */
  private volatile long applied;

  /** Whether the link is past the full sync, so that the primary accepts REPLCONF ACK. */
  @GuardedBy("this")
  private boolean isStreaming;

  private String replicationId = "?";

  ReplicationLink(Deployment source, BitSet slots, Path spoolDirectory, Progress progress) {
    this.source = source;
    this.slots = slots;
    this.progress = progress;
    snapshot = new ByteSpool(spoolDirectory);
    stream = new ByteSpool(spoolDirectory);
  }

  Peer peer() {
    return requireNonNull(peer);
  }

  long start() {
    return start;
  }

  /** The number of received bytes of the replication stream that the target still lacks. */
  long lag() {
    return Math.max(0, received - applied);
  }

  /** Receives until it fails or is closed, and exits only with an exception. */
  void run() throws IOException {
    receiveSnapshot();
    while (true) {
      setStreaming(true);
      acknowledge();
      IOException lost = receiveStream();
      setStreaming(false);
      resume(lost);
    }
  }

  private synchronized void setStreaming(boolean value) {
    isStreaming = value;
  }

  /** Tells the primary that the target has its writes up to an offset. */
  void acknowledge(long offset) {
    applied = offset;
    acknowledge();
  }

  /** Repeats the last acknowledgement, because a primary disconnects silent replicas. */
  synchronized void acknowledge() {
    if (isStreaming) {
      NodeClient primary = peer().client;
      try {
        primary.send("REPLCONF", "ACK", applied);
        primary.flush();
      } catch (IOException e) {
        primary.close(); // the reading thread notices the closed link and reconnects
      }
    }
  }

  /**
   * Throws if this link's slots have moved, or if the source has failed over. The link then resumes
   * from the new primary: one that Sentinel has replaced may not know it yet, and merely look idle.
   */
  void requirePrimary(ShardMap map) throws IOException {
    Member owner = map.owner(slots.nextSetBit(0));
    NodeClient followed = peer().client;
    if (!owner.slots().equals(slots)) {
      throw ShardFollower.resharded();
    } else if (!followed.address.equals(owner.address())) {
      followed.close();
      throw new IOException(followed.address + " is no longer the primary");
    }
  }

  /** Connects to the current primary, and returns the fields of its reply to PSYNC. */
  private String[] synchronize() throws IOException {
    disconnect();
    Member node = source.map().owner(slots.nextSetBit(0));
    NodeClient primary = source.connect(node);
    try {
      ShardMap map = ShardMap.of(primary, node.host(), node.port());
      map.requireOwn(node);
      peer = new Peer(node, primary, map.isCluster());
    } catch (IOException e) {
      primary.close();
      throw e;
    }
    if (isClosed) {
      primary.close();
    }
    primary.call("REPLCONF", "capa", "eof", "capa", "psync2", "capa", "events");
    primary.attempt("REPLCONF", "version", SnapshotTransfer.VALKEY_VERSION);
    primary.send("PSYNC", replicationId, received < 0 ? -1 : received + 1);
    primary.flush();
    return primary.syncReply().split(" ", -1);
  }

  private void receiveSnapshot() throws IOException {
    String[] answer = synchronize();
    if (answer.length != 3) {
      throw new TransferException("the source does not send a snapshot: " + answer[0]);
    }
    replicationId = answer[1];
    start = Long.parseLong(answer[2]);
    applied = start;
    received = start;
    NodeClient primary = peer().client;
    try {
      SnapshotTransfer.begin(primary.connection, n -> {})
          .drainTo((bytes, length) -> snapshot.write(bytes, 0, length));
    } catch (TransferException e) {
      throw e;
    } catch (IOException e) {
      throw new TransferException(
          "the snapshot has broken off; the source's log may say why. "
              + primary.lost(e).getMessage(),
          e);
    }
    snapshot.end();
  }

  /** Spools the replication stream until the connection breaks, and returns the cause. */
  private IOException receiveStream() throws IOException {
    NodeClient primary = peer().client;
    byte[] buffer = new byte[READ_BYTES];
    while (true) {
      int n;
      try {
        n = primary.connection.read(buffer, 0, buffer.length);
      } catch (IOException e) {
        return primary.lost(e);
      }
      if (n < 0) {
        return primary.lost(new EOFException());
      }
      stream.write(buffer, 0, n);
      received = received + n;
    }
  }

  /**
   * Reconnects with a partial resync. A full resync is refused, because the source may have
   * restarted empty and the target may hold the only copy.
   */
  private void resume(IOException lost) throws IOException {
    IOException why = lost;
    for (int attempt = 0; attempt < RESUME_SECONDS && !isClosed; attempt++) {
      String[] answer;
      try {
        answer = synchronize();
      } catch (TransferException e) {
        throw e;
      } catch (IOException e) {
        why = e;
        Tool.sleep(1000);
        continue;
      }
      if (!answer[0].equals("CONTINUE")) {
        throw new TransferException(
            "the source cannot continue after a broken connection ("
                + lost.getMessage()
                + "): it has lost data, or its repl-backlog-size is too small");
      }
      replicationId = answer.length > 1 ? answer[1] : replicationId;
      progress.say("Resumed without a gap, after " + lost.getMessage());
      return;
    }
    throw why;
  }

  private void disconnect() {
    Peer current = peer;
    if (current != null) {
      current.client.close();
    }
  }

  @Override
  public void close() {
    isClosed = true;
    disconnect();
    snapshot.close();
    stream.close();
  }
}
