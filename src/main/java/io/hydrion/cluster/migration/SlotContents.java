package io.hydrion.cluster.migration;

import io.hydrion.durability.Quarantine;
import java.io.IOException;
import java.util.BitSet;
import java.util.function.BooleanSupplier;
import java.util.function.IntPredicate;

/**
 * One kind of data that lives in hash slots and moves with them, such as keys or event streams. All
 * methods may block. Thread-safe.
 */
public interface SlotContents {
  /** Returns those of the given slots that are not empty on this node. */
  BitSet occupied(BitSet slots) throws IOException;

  /** Saves the contents of slots to a quarantine file, unless they are empty or known copies. */
  void quarantine(BitSet slots, Quarantine to, BooleanSupplier isAborted) throws IOException;

  /** Prepares to send the contents of slots to another node. */
  Export export(BitSet slots, Sink to, BooleanSupplier isAborted) throws IOException;

  /**
   * Deletes the contents of slots, here and on this node's replicas.
   *
   * @param mayDrop asked again for a slot before each step, while nothing can be added to it
   */
  void drop(BitSet slots, IntPredicate mayDrop) throws IOException;

  /** Takes exported data to the other node. */
  interface Sink {
    void accept(byte[] data) throws IOException;
  }

  /** A running export. Belongs to one thread. */
  interface Export extends AutoCloseable {
    /** Sends all contents at the first call, and after that the changes since the last call. */
    void send() throws IOException;

    /** Whether so much has changed since the last {@link #send} that clients should not wait. */
    default boolean isBehind() {
      return false;
    }

    @Override
    default void close() {}
  }
}
