package io.hydrion.cluster.migration;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.migration.MigrationMessage.Kind;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.cluster.topology.UnownedSlots;
import io.hydrion.execution.Worker;
import io.hydrion.execution.replay.ReplicationApplier;
import io.hydrion.execution.session.NoOutput;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.persistence.log.AppendLog;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.store.Keyspace;
import io.hydrion.store.NamedStore;
import java.io.IOException;
import java.util.BitSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An incoming slot migration. Clients cannot access the keys until this node owns the slots.
 * Messages are handled in order on a dedicated thread, which alone uses the non-final fields.
 */
final class SlotImport {
  private static final Logger LOG = LoggerFactory.getLogger(SlotImport.class);

  /**
   * The maximum number of queued migration messages. The source waits for each response, so there
   * is rarely more than one.
   */
  private static final int WAITING_MAX = 8;

  private static final long REPLICAS_MILLIS_MAX = 10_000;

  /**
   * How long the source may be silent before the import is aborted. This is much longer than any
   * snapshot or ownership change takes.
   */
  private static final long SILENCE_MILLIS_MAX = 600_000;

  /** After this much silence, the source is asked whether it still runs the migration. */
  private static final long QUIET_MILLIS = 1000;

  private final MigrationContext server;
  private final long number;
  private final String from;
  private final BitSet slots;
  private final Worker worker;
  private final ReplicationApplier applier;
  private final ThreadPoolExecutor thread;
  private volatile long lastContactMillis;

  /**
   * Whether leftover keys have been removed, so that all local keys in these slots come from this
   * migration.
   */
  private boolean hasBegun;

  private boolean isOver;
  private volatile boolean hasEnded;

  /**
   * Creates the slot import, whose first step is to drop whatever is left of an earlier attempt.
   */
  SlotImport(MigrationContext server, long number, String from, BitSet slots) {
    this.server = server;
    this.number = number;
    this.from = from;
    this.slots = slots;
    lastContactMillis = now();
    worker = new Worker(server.context());
    Session session =
        new Session(0, new NoOutput(), SessionAddresses.NONE, server.context().clock().millis());
    session.decoder().setAuthenticated(true);
    applier =
        new ReplicationApplier(
            server.context(), server.executor(), server.transactions(), session, false);
    thread =
        new ThreadPoolExecutor(
            1,
            1,
            0,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(WAITING_MAX),
            Thread.ofPlatform().daemon().name("hydrion-slot-import").factory());
    server.expiry().suspend(); // the migration source decides when keys expire
  }

  private long now() {
    return server.context().clock().monotonicMillis();
  }

  BitSet slots() {
    return slots;
  }

  boolean hasEnded() {
    return hasEnded;
  }

  /** Handles a message from the migration source, after all earlier messages. */
  CompletableFuture<byte[]> answer(MigrationMessage message) {
    lastContactMillis = now();
    CompletableFuture<byte[]> answer = new CompletableFuture<>();
    try {
      thread.execute(
          () -> {
            try {
              run(message);
              answer.complete(new byte[0]);
            } catch (IOException | RuntimeException | AssertionError e) {
              LOG.warn("Slots from node {} do not arrive: {}", from, e.toString());
              answer.completeExceptionally(e);
              end(false);
            }
          });
    } catch (RejectedExecutionException e) {
      answer.completeExceptionally(new IOException("the move has ended", e));
    }
    return answer;
  }

  private void run(MigrationMessage message) throws IOException {
    if (isOver) {
      throw new IOException("the move has ended");
    }
    switch (message.kind()) {
      case BEGIN -> begin();
      case EVENTS -> server.streams().receive(message.body());
      case COMMANDS -> {
        receive(message.body());
        checkComplete();
      }
      case SETTLE -> {
        checkComplete();
        settle(message.body().length > 0);
      }
      case TAKE -> {
        end(true);
        // Fetch the new topology from the migration source, unless this node already has it, as a
        // Raft voter may.
        if (!server.cluster().owns(server.cluster().id(), slots)) {
          server.cluster().learn(from).join();
        }
      }
      case DROP -> end(false);
      case CEDE, SUCCEED, LEARN, STREAM, LIBRARIES, SETTINGS, STORES, PROBE, RUNNING ->
          throw new IOException("not a slot migration message");
    }
  }

  private void receive(byte[] commands) throws IOException {
    String error =
        server
            .context()
            .flags()
            .refusal(CommandFlags.WRITE, ServerFlags.UNAVAILABLE | ServerFlags.LACKS_REPLICAS);
    if (error != null) {
      throw new IOException(error);
    } else if (!server.eviction().evictToLimit(worker)) {
      throw new IOException("used memory is above maxmemory");
    }
    applier.receive(commands, 0, commands.length);
    if (applier.hasFailed()) {
      throw new IOException("a command has failed here");
    }
    Keyspace keyspace = server.context().keyspace();
    for (NamedStore store : keyspace.stores().all()) {
      int database = store.database();
      store.noteWrite();
      if (!store.isWithinLimit()
          && slots.stream().anyMatch(slot -> keyspace.slotSize(database, slot) > 0)
          && !server.eviction().evictToLimit(worker, database, 0)) {
        throw new IOException("the store '" + store.definition().name() + "' is full");
      }
    }
  }

  private void checkComplete() throws IOException {
    if (server.context().keyspace().isIncomplete(slots)) {
      throw new IOException(
          "keys that had arrived have been flushed, dropped with their store, or evicted for"
              + " maxmemory");
    }
  }

  /**
   * Waits until the imported data is in the append log and on the replicas.
   *
   * @param wasSaved whether the source has these keys on disk, in which case this node must persist
   *     them too
   */
  private void settle(boolean wasSaved) throws IOException {
    AppendLog log = server.context().journal().log();
    if (log != null) {
      server.context().journal().flush();
      server.durability().await(log.appendedPosition());
    } else if (wasSaved && !server.rdbSaver().saveAfterOthers()) {
      throw new IOException("the keys cannot be saved here");
    }
    if (!server.replication().replicas().awaitNow(REPLICAS_MILLIS_MAX)) {
      throw new IOException("the replicas are too far behind");
    }
    if (!server.cluster().confirmInSync().join()) {
      throw new IOException("a replica that may take over is not connected");
    }
  }

  /**
   * Ends the import if the source has been silent for too long, no longer owns the slots, or has
   * forgotten the migration in a restart. Otherwise it may be in the middle of the handover.
   */
  void check() {
    long silentMillis = now() - lastContactMillis;
    if (silentMillis > SILENCE_MILLIS_MAX || !server.cluster().owns(from, slots)) {
      endSoon();
    } else if (silentMillis > QUIET_MILLIS) {
      byte[] question = new MigrationMessage(Kind.RUNNING, number, new byte[0]).toBytes();
      server
          .quorum()
          .ask(from, question, QUIET_MILLIS)
          .thenAccept(
              answer -> {
                if (answer.length == 0) {
                  endSoon();
                }
              });
    }
  }

  private void endSoon() {
    try {
      thread.execute(() -> end(server.cluster().owns(server.cluster().id(), slots)));
    } catch (RejectedExecutionException e) {
      LOG.debug("It has ended");
    }
  }

  private void end(boolean worked) {
    if (isOver) {
      return;
    }
    isOver = true;
    try {
      if (!worked) {
        Node source = server.cluster().view().topology().node(from);
        server.leftovers().abandon(slots, hasBegun && source != null && !source.hasFailed());
      }
    } finally {
      server.expiry().resume();
      applier.close();
      worker.retire();
      thread.shutdown();
      hasEnded = true; // allows a new import of the same slots
    }
  }

  private void begin() throws IOException {
    Cluster cluster = server.cluster();
    // This precedes the change below, after which the streams count as copies.
    UnownedSlots copies = cluster.view().topology().copies(cluster.id());
    BitSet unknown = (BitSet) slots.clone();
    unknown.andNot(copies.stale());
    unknown.andNot(copies.incoming());
    server.leftovers().quarantine(server.streams(), unknown);
    String error = cluster.change(new TopologyChange.Receive(slots, cluster.id()));
    if (error != null || !cluster.owns(from, slots)) {
      throw new IOException(error == null ? "the slots belong to another node" : error);
    }
    server.leftovers().quarantine(server.keys(), slots);
    for (SlotContents contents : server.contents()) {
      contents.drop(slots, slot -> true);
    }
    server.context().keyspace().markComplete(slots);
    server.replication().setCopied(slots, false);
    hasBegun = true;
  }
}
