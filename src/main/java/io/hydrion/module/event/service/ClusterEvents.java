package io.hydrion.module.event.service;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.migration.MigratingStreams;
import io.hydrion.cluster.migration.SlotMigrations;
import io.hydrion.cluster.topology.ClusterVersions;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.durability.Quarantine;
import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.segment.DiskHealth;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.module.event.store.StorePeers;
import io.hydrion.module.event.store.StoreReplication;
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Connects the event store with the cluster: a stream lives where its slot lives. Thread-safe. */
public final class ClusterEvents implements StorePeers, MigratingStreams {

  private static final long ANSWER_MILLIS = 15_000;

  private final EventService events;
  private final Supplier<@Nullable SlotMigrations> migrations;
  private final Cluster cluster;
  private final boolean isReplicationGroup;

  /**
   * The hash slots of all event streams found before position {@link #scanned}. Guarded by this.
   */
  private final BitSet used = new BitSet();

  private long scanned;

  /**
   * The event store instance that was scanned. A full sync replaces the store, which invalidates
   * the scan.
   */
  private @Nullable EventStore scannedStore;

  public ClusterEvents(
      EventService events,
      Supplier<@Nullable SlotMigrations> migrations,
      Cluster cluster,
      boolean isReplicationGroup) {
    this.events = events;
    this.migrations = migrations;
    this.cluster = cluster;
    this.isReplicationGroup = isReplicationGroup;
  }

  @Override
  public int slot(byte[] stream) {
    return Slots.of(stream, 0, stream.length);
  }

  public void poll() {
    EventStore store = events.ifOpen();
    if (store != null) {
      new StoreReplication(store).poll();
    }
  }

  // ---- StorePeers implementation

  @Override
  public boolean owns(byte[] stream) {
    TopologyView view = cluster.view();
    return view.isSelf(view.topology().owner(slot(stream)));
  }

  @Override
  public boolean serves(byte[] stream) {
    return cluster.serves(slot(stream));
  }

  /**
   * Not while the stream is arriving, or while only its deletion would cancel the copy that an
   * earlier owner may have.
   */
  @Override
  public boolean mayForget(byte[] stream) {
    Topology topology = cluster.view().topology();
    return isReplicationGroup
        || (topology.version() >= ClusterVersions.SECOND
            && !topology.copies(cluster.id()).incoming().get(slot(stream)));
  }

  @Override
  public boolean defersToPrimary() {
    return isReplicationGroup && !owns(Bytes.EMPTY);
  }

  @Override
  public long layout() {
    return cluster.view().topology().ownersHash();
  }

  @Override
  public CompletableFuture<byte[]> askOwner(byte[] stream, byte[] question) {
    Node owner = cluster.view().topology().owner(slot(stream));
    if (owner == null || !cluster.isUp()) {
      throw down();
    }
    return ask(owner.id(), question);
  }

  @Override
  public List<CompletableFuture<byte[]>> askAll(byte[] question) {
    if (!cluster.isUp()) {
      throw down();
    }
    return owners().stream().map(owner -> ask(owner, question)).toList();
  }

  @Override
  public BitSet servedSlots() {
    BitSet slots = new BitSet();
    TopologyView view = cluster.view();
    if (cluster.isUp()) {
      view.topology().slots(cluster.id()).stream()
          .filter(slot -> !view.isHeld(slot))
          .forEach(slots::set);
    }
    return slots;
  }

  @Override
  public String name() {
    return cluster.id();
  }

  @Override
  public List<String> owners() {
    Topology topology = cluster.view().topology();
    return topology.nodes().stream().map(Node::id).filter(topology::hasSlots).toList();
  }

  private static AppendException down() {
    return new AppendException(Reason.BUSY, "the cluster is down; try again", -1);
  }

  @Override
  public CompletableFuture<byte[]> ask(String node, byte[] question) {
    return node.equals(cluster.id())
        ? answer(question)
        : Objects.requireNonNull(migrations.get()).askStreams(node, question, ANSWER_MILLIS);
  }

  @Override
  public void dropMovedStreams() {
    Objects.requireNonNull(migrations.get()).leftovers().dropMovedStreams();
  }

  // ---- slot migration

  @Override
  public CompletableFuture<byte[]> answer(byte[] question) {
    return events.call(store -> new StoreReplication(store).answer(question, events.readMemory()));
  }

  @Override
  public @Nullable String problem() {
    if (events.isDamaged()) {
      return "has damaged events, which can't be read, moved or copied. " + DiskHealth.REMEDY;
    }
    return events.isWritable()
        ? null
        : "cannot write events; its log says why. If its disk is full, free space, or use"
            + " EVENT.DELETE or EVENT.RETAIN and then EVENT.SCAVENGE.";
  }

  @Override
  public boolean isWritable() {
    return events.isWritable();
  }

  @Override
  public void awaitAppends() {
    EventStore store = events.ifOpen();
    if (store != null) {
      new StoreReplication(store).awaitEnd();
    }
  }

  @Override
  public Export export(BitSet slots, Sink to, BooleanSupplier isAborted) throws IOException {
    EventStore store = events.exists() ? events.store() : null;
    BooleanSupplier isIntact =
        store == null ? () -> true : new StoreReplication(store).watchErasures();
    long[] next = {firstPosition(slots)};
    return () -> {
      next[0] = scan(next[0], slots, to::accept);
      if (!isIntact.getAsBoolean()) {
        throw new IOException("the events were purged while they were moved");
      }
    };
  }

  /**
   * Returns a position before which the event log has no streams of the given slots. This saves
   * reading the whole log for each move of slots that have none.
   */
  private synchronized long firstPosition(BitSet slots) throws IOException {
    EventStore store = events.ifOpen();
    if (store != scannedStore) {
      scannedStore = store;
      scanned = 0;
      used.clear();
    }
    scanned = findSlots(scanned, used);
    return used.intersects(slots) ? 0 : scanned;
  }

  @Override
  public BitSet occupied(BitSet slots) throws IOException {
    BitSet found = new BitSet();
    findSlots(firstPosition(slots), found);
    found.and(slots);
    return found;
  }

  private long findSlots(long from, BitSet found) throws IOException {
    return scan(
        from,
        stream -> {
          found.set(slot(stream));
          return false;
        },
        records -> {});
  }

  @Override
  public void drop(BitSet slots, IntPredicate mayDrop) throws IOException {
    try {
      scan(
          firstPosition(slots),
          slots,
          records ->
              new StoreReplication(events.store())
                  .reset(records, stream -> mayDrop.test(slot(stream))));
    } catch (AppendException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  @Override
  public void quarantine(BitSet slots, Quarantine to, BooleanSupplier isAborted)
      throws IOException {
    BitSet found = occupied(slots);
    if (!found.isEmpty()) {
      to.save(
          "leftover-events",
          new BitSet(),
          file ->
              scan(0, found, records -> file.writeAuxField(RdbFileWriter.EVENTS_FIELD, records)),
          isAborted);
    }
  }

  /** Receives batches of event records. */
  private interface Batches {
    void accept(byte[] records) throws IOException;
  }

  private long scan(long from, BitSet slots, Batches to) throws IOException {
    return scan(from, stream -> slots.get(slot(stream)), to);
  }

  private long scan(long from, Predicate<byte[]> streams, Batches to) throws IOException {
    if (!events.exists()) {
      return from;
    }
    EventStore store = events.store();
    long end = new StoreReplication(store).awaitEnd();
    long next = from;
    while (next < end) {
      StoreReplication.Records records =
          new StoreReplication(store).export(next, streams, events.readMemory());
      if (records.bytes().length > 0) {
        to.accept(records.bytes());
      }
      next = records.next() > next ? records.next() : end;
    }
    return next;
  }

  @Override
  public void receive(byte[] records) throws IOException {
    new StoreReplication(events.store()).adopt(records);
  }
}
