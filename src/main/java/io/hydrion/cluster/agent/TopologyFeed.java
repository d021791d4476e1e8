package io.hydrion.cluster.agent;

import io.hydrion.cluster.bus.SerialExecutor;
import io.hydrion.cluster.topology.Topology;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes the newest topology to listeners, which may be slow, on a thread of its own. Thread-safe.
 */
final class TopologyFeed {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterAgent.class);

  private final List<Consumer<Topology>> listeners = new CopyOnWriteArrayList<>();
  private final SerialExecutor delivery = new SerialExecutor("hydrion-topology");
  private final Supplier<Topology> topology;

  /** The newest topology that the listeners have applied. */
  private volatile Topology delivered = Topology.EMPTY;

  private volatile boolean isHeld;

  TopologyFeed(Supplier<Topology> topology) {
    this.topology = topology;
  }

  void add(Consumer<Topology> listener) {
    listeners.add(listener);
  }

  /** Schedules delivery of the newest topology to the listeners. */
  void signal() {
    delivery.execute(this::deliver);
  }

  /** Completes once the deliveries that are scheduled have ended. */
  CompletableFuture<Boolean> flush() {
    return delivery.call(() -> true);
  }

  /** Whether the listeners have applied the newest topology. */
  boolean isCurrent() {
    return delivered == topology.get();
  }

  /**
   * Withholds topology updates from the listeners until this node's slots have been registered in
   * the cluster that it has just joined.
   */
  void hold() {
    isHeld = true;
  }

  boolean isHeld() {
    return isHeld;
  }

  void release() {
    isHeld = false;
    signal();
  }

  private void deliver() {
    Topology newest = topology.get();
    if (newest != delivered && newest.epoch() > 0 && !isHeld) {
      for (Consumer<Topology> listener : listeners) {
        try {
          listener.accept(newest);
        } catch (RuntimeException e) {
          LOG.error("Topology {} could not be applied", newest.epoch(), e);
        }
      }
      delivered = newest;
    }
  }

  void close() {
    delivery.shutdown();
  }
}
