package io.hydrion.engine;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.Node;
import io.hydrion.cluster.Topology;
import io.hydrion.cluster.View;
import io.hydrion.cluster.move.Streams;
import io.hydrion.event.AppendException;
import io.hydrion.event.AppendException.Reason;
import io.hydrion.event.EventStore;
import io.hydrion.event.Peers;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Connects the event store with the cluster: a stream lives where its slot lives. Thread-safe. */
final class ClusterEvents implements Peers, Streams {
  /** How often subscribers look for events on other nodes. */
  static final long POLL_MILLIS = 100;

  private static final long ANSWER_MILLIS = 15_000;

  private final Engine engine;
  private final Cluster cluster;

  /** The slots of the streams before {@link #scanned}. Guarded by this. */
  private final BitSet used = new BitSet();

  private long scanned;

  /** The store that has been scanned: a copy from a primary replaces it. */
  private @Nullable EventStore scannedStore;

  ClusterEvents(Engine engine, Cluster cluster) {
    this.engine = engine;
    this.cluster = cluster;
  }

  private static int slot(byte[] stream) {
    return Slots.of(stream, 0, stream.length);
  }

  void poll() {
    EventStore store = engine.events().ifOpen();
    if (store != null) {
      store.poll();
    }
  }

  // ---- for the store

  @Override
  public boolean owns(byte[] stream) {
    View view = cluster.view();
    return view.isSelf(view.topology().owner(slot(stream)));
  }

  @Override
  public boolean serves(byte[] stream) {
    return cluster.serves(slot(stream));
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
    return ask(owner, question);
  }

  @Override
  public List<CompletableFuture<byte[]>> askAll(byte[] question) {
    if (!cluster.isUp()) {
      throw down();
    }
    Topology topology = cluster.view().topology();
    return topology.nodes().stream()
        .filter(node -> topology.hasSlots(node.id()))
        .map(node -> ask(node, question))
        .toList();
  }

  private static AppendException down() {
    return new AppendException(Reason.BUSY, "the cluster is down; try again", -1);
  }

  private CompletableFuture<byte[]> ask(Node node, byte[] question) {
    return cluster.view().isSelf(node)
        ? answer(question)
        : Objects.requireNonNull(engine.moves()).askStreams(node.id(), question, ANSWER_MILLIS);
  }

  // ---- for moves of slots

  @Override
  public CompletableFuture<byte[]> answer(byte[] question) {
    return engine.events().call(store -> store.answer(question));
  }

  @Override
  public void awaitAppends() {
    EventStore store = engine.events().ifOpen();
    if (store != null) {
      store.awaitEnd();
    }
  }

  @Override
  public long export(BitSet slots, long from, Sink to) throws IOException {
    return scan(from, stream -> slots.get(slot(stream)), to);
  }

  @Override
  public synchronized boolean hasAny(int slot) throws IOException {
    EventStore store = engine.events().ifOpen();
    if (store != scannedStore) {
      scannedStore = store;
      scanned = 0;
      used.clear();
    }
    scanned =
        scan(
            scanned,
            stream -> {
              used.set(slot(stream));
              return false;
            },
            records -> {});
    return used.get(slot);
  }

  private long scan(long from, Predicate<byte[]> streams, Sink to) throws IOException {
    if (!engine.events().exists()) {
      return from;
    }
    EventStore store = engine.events().store();
    long end = store.awaitEnd();
    long next = from;
    while (next < end) {
      EventStore.Records records = store.export(next, streams);
      if (records.bytes().length > 0) {
        to.accept(records.bytes());
      }
      next = records.next() > next ? records.next() : end;
    }
    return next;
  }

  @Override
  public void receive(byte[] records) throws IOException {
    engine.events().store().adopt(records);
  }
}
