package io.hydrion.util;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * A queue that is fair to its flows (hierarchical round robin). A flow is a path, such as a user
 * and an address: users are served round-robin, and so are the addresses of each. Not thread-safe.
 */
public final class FairQueue<T> {
  /**
   * The sub-queues in round-robin order, with the next one to be served first. Each queued element
   * is stored as a leaf sub-queue, keyed by the element itself.
   */
  private final SequencedMap<Object, FairQueue<T>> flows = new LinkedHashMap<>();

  private final @Nullable T element;

  public FairQueue() {
    this(null);
  }

  private FairQueue(@Nullable T element) {
    this.element = element;
  }

  public void add(List<?> flow, T added) {
    FairQueue<T> queue = this;
    for (Object key : flow) {
      queue = queue.flows.computeIfAbsent(key, any -> new FairQueue<>());
    }
    queue.flows.put(added, new FairQueue<>(added));
  }

  /** Returns the next element in round-robin order, or null if the queue is empty. */
  public @Nullable T peek() {
    return flows.isEmpty() ? element : flows.firstEntry().getValue().peek();
  }

  /**
   * Like {@link #peek}, but removes the element and moves its flow to the back of the round-robin
   * order.
   */
  public @Nullable T poll() {
    Map.Entry<Object, FairQueue<T>> first = flows.pollFirstEntry();
    if (first == null) {
      return element;
    }
    T polled = first.getValue().poll();
    if (!first.getValue().flows.isEmpty()) {
      flows.put(first.getKey(), first.getValue());
    }
    return polled;
  }

  /**
   * Removes an element if present, without changing its flow's position in the round-robin order.
   */
  public void remove(List<?> flow, T removed) {
    if (flow.isEmpty()) {
      flows.remove(removed);
      return;
    }
    FairQueue<T> queue = flows.get(flow.getFirst());
    if (queue != null) {
      queue.remove(flow.subList(1, flow.size()), removed);
      if (queue.flows.isEmpty()) {
        flows.remove(flow.getFirst());
      }
    }
  }
}
