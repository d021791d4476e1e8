package io.hydrion.cluster.migration;

import java.io.IOException;
import java.util.BitSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/** The event streams of this node, which move with the slots of their names. Thread-safe. */
public interface MigratingStreams {
  /** For a server that has none. */
  MigratingStreams NONE = new MigratingStreams() {};

  /** Takes records of events. */
  interface Sink {
    void accept(byte[] records) throws IOException;
  }

  /** What is wrong with their files, as a node's problem; null if nothing is. Does not block. */
  default @Nullable String problem() {
    return null;
  }

  /** Waits for the appends that have been admitted. */
  default void awaitAppends() {}

  /** Writes the records of some slots starting at a position, and returns the next position. */
  default long export(BitSet slots, long from, Sink to) throws IOException {
    return from;
  }

  /** Appends what another node has exported. */
  default void receive(byte[] records) throws IOException {
    throw new IOException("this node has no event store");
  }

  /** Answers {@link SlotMigrations#askStreams}; does not block. */
  default CompletableFuture<byte[]> answer(byte[] question) {
    return CompletableFuture.failedFuture(new IOException("this node has no event store"));
  }

  /** Whether a slot has any stream; blocks. */
  default boolean hasAny(int slot) throws IOException {
    return false;
  }

  /** The slots that have any stream; reads all events. */
  default BitSet slots() throws IOException {
    return new BitSet();
  }

  /**
   * Gives up the streams of some slots; blocks.
   *
   * @param mayDrop is asked for each slot, while no streams can be received
   * @throws IOException when it says no, or nothing can be written
   */
  default void drop(BitSet slots, IntPredicate mayDrop) throws IOException {}
}
