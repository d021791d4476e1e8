package io.hydrion.cli.backup;

import io.hydrion.tool.Tool;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Pauses a cluster's slot migrations until this object is closed. Not thread-safe. */
final class MovePause implements Closeable {
  private static final long POLL_MILLIS = 50;

  /**
   * How long to wait for running slot migrations. A migration that has not caught up by then fails
   * anyway.
   */
  private static final long WAIT_MILLIS_MAX = 660_000;

  private final Deployment source;
  private final Progress progress;

  /**
   * One open connection per paused primary. A node resumes its slot migrations when its connection
   * closes.
   */
  private final List<NodeClient> connections = new ArrayList<>();

  MovePause(Deployment source, Progress progress) {
    this.source = source;
    this.progress = progress;
  }

  /**
   * Pauses slot migrations on all primaries, waits for running migrations to finish, and returns
   * the resulting slot map.
   */
  ShardMap begin() throws IOException {
    long until = progress.clock().monotonicMillis() + WAIT_MILLIS_MAX;
    List<String> paused = new ArrayList<>();
    while (true) {
      ShardMap map = source.map();
      if (!map.isCluster()) {
        return map.requireServed();
      }
      boolean isSettled = true;
      for (Member node : map.requireServed().primaries()) {
        if (!paused.contains(node.id())) {
          paused.add(node.id());
          connections.add(source.connect(node));
          isSettled = false; // this node's slots may have moved since the slot map was read
        }
      }
      for (NodeClient node : connections) {
        // Redis and Valkey reject REPLCONF pause-moves, but they do not migrate slots
        // automatically.
        isSettled &= !Long.valueOf(0).equals(node.attempt("REPLCONF", "pause-moves", "1"));
      }
      if (isSettled && isAgreed(map)) {
        return map;
      } else if (progress.clock().monotonicMillis() > until) {
        throw new TransferException(
            "slots are still moving after " + WAIT_MILLIS_MAX / 1000 + " s");
      }
      progress.update(() -> "Waiting for the slots that are moving");
      Tool.sleep(POLL_MILLIS);
    }
  }

  /**
   * Whether all paused primaries report this slot map. A migration may have finished since the map
   * was read, or the node that supplied the map may have been out of date.
   */
  private boolean isAgreed(ShardMap map) throws IOException {
    for (NodeClient node : connections) {
      if (!ShardMap.of(node, "", 0).slots().equals(map.slots())) {
        return false;
      }
    }
    return true;
  }

  @Override
  public void close() {
    connections.forEach(NodeClient::close);
  }
}
