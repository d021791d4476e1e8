package io.hydrion.cluster.migration;

import io.hydrion.cluster.migration.MigrationMessage.Kind;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.value.StoreDefinition;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An outgoing slot migration. One thread runs it; others may inspect it.
 *
 * <p>The target node receives a snapshot of the keys, followed by all later changes. When it has
 * nearly caught up, commands on the slots pause briefly while it receives the last changes and then
 * the slots. If anything fails before that, the slots stay here and clients notice nothing.
 */
public final class SlotExport {
  private static final Logger LOG = LoggerFactory.getLogger(SlotExport.class);

  private static final long ANSWER_MILLIS = 30_000;

  private static final long SAVE_MILLIS = 500_000;

  /**
   * The timeout for requests during the final slot handover. It is short because clients are paused
   * meanwhile.
   */
  private static final long TAKE_MILLIS = 1000;

  private static final long CATCH_UP_NANOS_MAX = 600_000_000_000L;

  /** The error that restarts a migration because the named stores have changed. */
  static final String STORES_CHANGED = "the stores have changed meanwhile";

  /** The stage of an outgoing slot migration. */
  public enum State {
    COPYING,
    CATCHING_UP,
    HANDING_OVER,
    CLEANING
  }

  private final MigrationContext server;
  private final long number;
  private final BitSet slots;
  private final String to;
  private final boolean isPinned;
  private final boolean savesSnapshot;
  private volatile State state = State.COPYING;
  private volatile boolean isAborted;
  private volatile long sent;

  /** The stores that both nodes had when the move began. */
  private List<StoreDefinition> stores = List.of();

  /**
   * Whether the migration target has received data that may not be in its append log or on its
   * replicas yet.
   */
  private boolean isUnsettled = true;

  /**
   * @param number a unique ID for this migration
   * @param to the ID of the target node
   * @param isPinned whether an operator requested the move, which exempts the slots from
   *     rebalancing
   * @param savesSnapshot whether a target without an append log saves keys that are on disk here
   */
  SlotExport(
      MigrationContext server,
      long number,
      BitSet slots,
      String to,
      boolean isPinned,
      boolean savesSnapshot) {
    this.server = server;
    this.number = number;
    this.slots = slots;
    this.to = to;
    this.isPinned = isPinned;
    this.savesSnapshot = savesSnapshot;
  }

  long number() {
    return number;
  }

  public BitSet slots() {
    return slots;
  }

  /** The ID of the migration's target node. */
  public String to() {
    return to;
  }

  public State state() {
    return state;
  }

  /** The number of bytes that the migration target has received. */
  public long sent() {
    return sent;
  }

  void abort() {
    isAborted = true;
  }

  /**
   * Runs the slot migration.
   *
   * @param isFirst whether this node has not handed over any slots since it started
   * @throws IOException if the migration fails and the slots stay here
   */
  void run(boolean isFirst) throws IOException {
    // Do not migrate slots without a lease, because this node may have lost some of their keys in a
    // restart.
    if (!server.cluster().hasLease()) {
      throw new IOException("this node has no lease");
    }
    boolean worked = false;
    try {
      ask(MigrationMessage.begin(number, server.cluster().id(), slots), ANSWER_MILLIS);
      if (isFirst) {
        warmUp();
      }
      compareStores();
      copy();
      worked = true;
    } catch (CancellationException e) {
      // Do not tell the target to abort: the slot handover may have been committed, and the target
      // will learn the outcome from the topology.
      worked = true;
      throw new IOException(e.getMessage(), e);
    } finally {
      if (!worked) {
        server
            .quorum()
            .ask(to, new MigrationMessage(Kind.DROP, number, new byte[0]).toBytes(), ANSWER_MILLIS);
      }
    }
    state = State.CLEANING;
    // Event streams stay hidden, because reads that began before the handover may be using them.
    server.leftovers().drop(server.keys(), slots);
  }

  /**
   * Commits an empty migration, so that all nodes load the handover code now rather than while
   * clients are paused.
   */
  private void warmUp() throws IOException {
    String id = server.cluster().id();
    String error =
        server.cluster().change(new TopologyChange.CommitMigration(new BitSet(), id, to, false));
    if (error != null) {
      throw new IOException(error);
    }
    ask(MigrationMessage.of(Kind.LEARN, id), ANSWER_MILLIS);
  }

  /**
   * Checks that source and target have the same named stores. If the target drops a store later, it
   * detects by itself that the imported slots are incomplete.
   */
  private void compareStores() throws IOException {
    String revision = server.cluster().stores().awaitInStep();
    stores = server.context().keyspace().stores().definitions();
    if (!revision.isEmpty()) {
      byte[] theirs = ask(MigrationMessage.of(Kind.STORES, server.cluster().id()), ANSWER_MILLIS);
      if (!revision.equals(Bytes.string(theirs))) {
        throw new IOException(STORES_CHANGED);
      }
    }
  }

  private void copy() throws IOException {
    try (SlotContents.Export events = export(server.streams(), Kind.EVENTS);
        SlotContents.Export keys = export(server.keys(), Kind.COMMANDS)) {
      List<SlotContents.Export> exports = List.of(events, keys);
      send(exports);
      state = State.CATCHING_UP;
      catchUp(exports);
      settleAndSave();
      catchUp(exports);
      state = State.HANDING_OVER;
      commit(exports);
    }
  }

  /** Sends changes to the migrating slots until the target has almost caught up. */
  private void catchUp(List<SlotContents.Export> exports) throws IOException {
    long began = server.context().clock().nanos();
    do {
      send(exports);
      if (server.context().clock().nanos() - began > CATCH_UP_NANOS_MAX) {
        throw new IOException("the slots change faster than the other node can follow");
      }
    } while (exports.stream().anyMatch(SlotContents.Export::isBehind));
  }

  private static void send(List<SlotContents.Export> exports) throws IOException {
    for (SlotContents.Export export : exports) {
      export.send();
    }
  }

  private SlotContents.Export export(SlotContents contents, Kind kind) throws IOException {
    return contents.export(slots, data -> transfer(kind, data), () -> isAborted);
  }

  // only the migration thread updates "sent"
  private void transfer(Kind kind, byte[] body) throws IOException {
    if (isAborted) {
      throw new IOException("aborted");
    }
    isUnsettled = true;
    ask(new MigrationMessage(kind, number, body), timeoutMillis());
    sent += body.length;
  }

  /**
   * Waits until the migrated data is durable on the target, like {@link #settle}. If the keys are
   * on disk here, a target without an append log also saves an RDB snapshot.
   */
  private void settleAndSave() throws IOException {
    boolean isOnDisk = server.context().journal().log() != null || server.rdbSaver().hasFile();
    if (savesSnapshot && isOnDisk && sent > 0) {
      ask(new MigrationMessage(Kind.SETTLE, number, new byte[] {1}), SAVE_MILLIS);
      isUnsettled = false;
    }
    settle();
  }

  /** Waits until a crash of the migration target would not lose what it has received. */
  private void settle() throws IOException {
    if (isUnsettled) {
      ask(new MigrationMessage(Kind.SETTLE, number, new byte[0]), timeoutMillis());
      isUnsettled = false;
    }
  }

  private long timeoutMillis() {
    return state == State.HANDING_OVER ? TAKE_MILLIS : ANSWER_MILLIS;
  }

  private void commit(List<SlotContents.Export> exports) throws IOException {
    TopologyChange change =
        new TopologyChange.CommitMigration(slots, server.cluster().id(), to, isPinned);
    long began = server.context().clock().nanos();
    server.cluster().handover().begin(slots);
    try {
      if (!stores.equals(server.context().keyspace().stores().definitions())) {
        throw new IOException(STORES_CHANGED);
      }
      send(exports);
      if (isUnsettled) {
        settle(); // the final changes must be durable on the target too
      } else { // an empty chunk verifies that the target still has all migrated data
        transfer(Kind.COMMANDS, new byte[0]);
      }
      String refusal = server.cluster().handover().commit(change);
      if (refusal != null) {
        throw new IOException(refusal);
      }
      take();
    } finally {
      server.cluster().handover().end();
    }
    long took = server.context().clock().nanos() - began;
    LOG.info(
        "{} slots belong to node {} now; their clients have waited {} ms",
        slots.cardinality(),
        to,
        TimeUnit.NANOSECONDS.toMillis(took));
  }

  /** Tells the migration target that it owns the slots, before redirected clients arrive there. */
  private void take() {
    try {
      ask(new MigrationMessage(Kind.TAKE, number, new byte[0]), TAKE_MILLIS);
    } catch (IOException e) {
      LOG.warn("Node {} has not confirmed its new slots: {}", to, e.getMessage());
    }
  }

  private byte[] ask(MigrationMessage message, long timeoutMillis) throws IOException {
    try {
      return server.quorum().ask(to, message.toBytes(), timeoutMillis).join();
    } catch (CompletionException e) {
      String outcome =
          e.getCause() instanceof TimeoutException
              ? "answer"
              : "take the slots: " + OsErrors.withoutClasses(e);
      throw new IOException("node " + to + " does not " + outcome, e);
    } catch (NoMemoryException e) {
      throw new IOException(e.getMessage(), e);
    }
  }
}
