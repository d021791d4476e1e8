package io.hydrion.module.event.store;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.store.CheckpointReader.Step;
import io.hydrion.module.event.store.EventReader.Page;
import io.hydrion.module.event.store.ReadMemory.Held;
import io.hydrion.module.event.store.ReadMemory.Reader;
import io.hydrion.persistence.log.LogDamageException;
import java.io.IOException;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Supplies pages for a subscription to all events of a cluster. It polls the slot owners
 * round-robin, and emits a checkpoint whenever that has changed. Used by one thread at a time.
 */
final class ClusterFeed implements EventFeed.Source {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterFeed.class);

  private final StreamRouter router;
  private final ReadMemory memory;
  private final Reader reader;
  private Checkpoint checkpoint;
  private @Nullable Checkpoint told;
  private int ownerIndex;

  /** The number of consecutively polled nodes that had no more events. */
  private int exhausted;

  /** The slots whose events have been read to the end at least once. */
  private final BitSet caughtUp = new BitSet();

  ClusterFeed(StreamRouter router, ReadMemory memory, Reader reader, Checkpoint from) {
    this.router = router;
    this.memory = memory;
    this.reader = reader;
    checkpoint = from;
  }

  /**
   * Returns a checkpoint that skips all existing events in the cluster. A hash slot that no node
   * currently serves gets position 0.
   */
  static Checkpoint end(StreamRouter router) throws IOException {
    Checkpoint end = Checkpoint.START;
    for (String owner : router.owners()) {
      Step step = router.follow(owner, Selection.cluster("$"), 1, Long.MAX_VALUE);
      end = end.with(step.slots(), step.mark());
    }
    return end;
  }

  /** Asks each node once at most, until one has events. */
  Held<StoreReads.Progress> advance(Selection which, int most) throws IOException {
    List<String> owners = router.owners();
    // Vary the first node, so that a busy one cannot starve the others.
    ownerIndex = checkpoint.text().hashCode() >>> 2;
    Held<Page> held = held(List.of(), true);
    for (int i = 0; i < owners.size() && held.value().events().isEmpty(); i++) {
      held.close();
      held = askNext(owners, which, most);
    }
    Selection next = which.inCluster(checkpoint.text());
    return new Held<>(
        new StoreReads.Progress(held.value().events(), next, exhausted == owners.size()),
        held.release());
  }

  @Override
  public Held<Page> page(Selection which, int most) throws IOException {
    if (!checkpoint.equals(told)) {
      told = checkpoint;
      return held(List.of(Event.ofCheckpoint(checkpoint.text())), false);
    }
    List<String> owners = router.owners();
    if (exhausted >= owners.size()) {
      exhausted = 0;
      return held(List.of(), true);
    }
    return askNext(owners, which, most);
  }

  private Held<Page> askNext(List<String> owners, Selection which, int most) throws IOException {
    ownerIndex = (ownerIndex + 1) % owners.size();
    String owner = owners.get(ownerIndex);
    Selection rest = which.inCluster(checkpoint.text());
    try {
      Held<Step> held = memory.read(true, reader, limit -> router.follow(owner, rest, most, limit));
      Step step = held.value();
      checkpoint = checkpoint.with(step.slots(), step.mark());
      exhausted = step.page().isLast() ? exhausted + 1 : 0;
      if (step.page().isLast()) {
        caughtUp.or(step.slots());
      }
      return new Held<>(new Page(step.page().events(), 0, false), held.release());
    } catch (LogDamageException e) {
      throw e; // retrying cannot fix corruption
    } catch (IOException | AppendException e) {
      if (e instanceof AppendException refusal && refusal.reason() != AppendException.Reason.BUSY) {
        throw refusal;
      }
      LOG.debug("A subscription to events will ask node {} again: {}", owner, e.toString());
      exhausted++;
      return held(List.of(), false);
    }
  }

  @Override
  public boolean hasReachedAllNodes() {
    return caughtUp.cardinality() == Checkpoint.SLOTS;
  }

  private static Held<Page> held(List<Event> events, boolean isLast) {
    return new Held<>(new Page(events, 0, isLast), () -> {});
  }
}
