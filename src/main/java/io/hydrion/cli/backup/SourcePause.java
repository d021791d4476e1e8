package io.hydrion.cli.backup;

import io.hydrion.protocol.RespReader.ReplyError;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Pauses the writes on an import's source for the switch. Closing it resumes them, unless the pause
 * has been {@linkplain #keep kept}. One thread uses it; any may close it.
 */
final class SourcePause implements Closeable {
  /** The first pause ends by itself, so a tool that hangs or dies cannot stop the application. */
  private static final long LEASE_MILLIS = 700;

  private static final long LASTING_MILLIS = TimeUnit.DAYS.toMillis(3650);

  private static final Pattern REPLICA = Pattern.compile("slave\\d+:ip=([^,]+),port=([1-9]\\d*)");

  private final Deployment source;
  private final Progress progress;
  private List<Member> paused = List.of();
  private long beganMillis;
  private boolean isClosed;

  SourcePause(Deployment source, Progress progress) {
    this.source = source;
    this.progress = progress;
  }

  /** Throws unless pausing the given primaries would stop all writes, and can be undone. */
  static void check(CommandRouter from) throws IOException {
    requirePrimary(from);
    for (NodeClient node : from.primaries()) {
      // A server checks the permission for a command when it queues it.
      node.call("MULTI");
      node.call("CLIENT", "PAUSE", 0, "WRITE");
      node.call("CLIENT", "UNPAUSE");
      node.call("CLIENT", "KILL", "TYPE", "normal");
      node.close(); // discards the transaction
    }
  }

  /**
   * Throws if a single server is a replica, or has become one. Pausing it would only hide the
   * writes that its primary goes on taking. The failover of a cluster or group shows in its map.
   */
  private static void requirePrimary(CommandRouter from) throws IOException {
    NodeClient node = from.primaries().getFirst();
    if (from.map().isStandalone()
        && !"master".equals(node.fields("INFO", "replication").get("role"))) {
      throw new TransferException(
          "--switch needs the primary, but " + node.address + " is a replica");
    }
  }

  /** Pauses writes for a short time. */
  void begin(CommandRouter from) throws IOException {
    beganMillis = progress.clock().monotonicMillis();
    pause(from, LEASE_MILLIS);
  }

  /** Makes the pause last. Writes may have resumed in between. */
  void extend(CommandRouter from) throws IOException {
    pause(from, LASTING_MILLIS);
    requirePrimary(from);
  }

  private synchronized void pause(CommandRouter from, long millis) throws IOException {
    requireOpen();
    List<NodeClient> nodes = from.primaries();
    paused = from.map().primaries();
    for (NodeClient node : nodes) {
      node.send("CLIENT", "PAUSE", millis, "WRITE");
      node.flush();
    }
    // Read all replies, so that no pause can begin after a failure has made us resume the writes.
    IOException failure = null;
    for (NodeClient node : nodes) {
      try {
        if (node.reply() instanceof ReplyError error) {
          failure = node.refusal("CLIENT PAUSE", error);
        }
      } catch (IOException e) {
        failure = e;
      }
    }
    if (failure != null) {
      throw failure;
    }
  }

  private void requireOpen() throws TransferException {
    if (isClosed) {
      throw new TransferException("the import has been stopped");
    }
  }

  /** The time since the last {@link #begin}. */
  long millis() {
    return progress.clock().monotonicMillis() - beganMillis;
  }

  /**
   * Runs the step after which clients may write to the target. Unless it fails, the source stays
   * paused whatever happens later, since the target would never get its writes.
   */
  synchronized void keep(ShardFollower.Step step) throws IOException {
    requireOpen();
    step.run();
    paused = List.of();
  }

  /**
   * Pauses the source's other nodes too, so that no failover makes it writable again.
   *
   * @param disconnects whether to close the clients' connections, so that they look their server up
   *     again. Their paused writes have not run
   */
  void retire(CommandRouter from, boolean disconnects) {
    Deque<Member> nodes = new ArrayDeque<>(from.map().primaries());
    from.map().nodes().stream().filter(node -> node.slots().isEmpty()).forEach(nodes::add);
    for (Member node; (node = nodes.poll()) != null; ) {
      try {
        NodeClient client = from.client(node);
        client.call("CLIENT", "PAUSE", LASTING_MILLIS, "WRITE");
        if (disconnects) {
          client.call("CLIENT", "KILL", "TYPE", "normal");
          client.call("CLIENT", "KILL", "TYPE", "pubsub");
        }
        if (from.map().isStandalone() && from.map().nodes().contains(node)) {
          Matcher found = REPLICA.matcher(NodeClient.text(client.call("INFO", "replication")));
          while (found.find()) {
            nodes.add(Member.alone(found.group(1), Integer.parseInt(found.group(2))));
          }
        }
      } catch (IOException e) {
        progress.say("Stop " + node.address() + " of the source now, since " + e.getMessage());
      }
    }
  }

  /** Resumes the writes. It uses new connections, because the old ones may be broken. */
  synchronized void end() {
    for (Member node : paused) {
      try (NodeClient client = source.connect(node)) {
        client.call("CLIENT", "UNPAUSE");
      } catch (IOException e) {
        progress.say("Run CLIENT UNPAUSE on " + node.address() + ", since " + e.getMessage());
      }
    }
    paused = List.of();
  }

  @Override
  public synchronized void close() {
    isClosed = true;
    end();
  }
}
