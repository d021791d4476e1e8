package io.hydrion.cluster.migration;

import java.io.IOException;
import java.util.BitSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/** The event streams of this node, which move with the slots of their names. Thread-safe. */
public interface MigratingStreams {
  /** Takes records of events. */
  interface Sink {
    void accept(byte[] records) throws IOException;
  }

  /** What is wrong with their files, as a node's problem; null if nothing is. Does not block. */
  @Nullable String problem();

  /** Waits for the appends that have been admitted. */
  void awaitAppends();

  /** Writes the records of some slots starting at a position, and returns the next position. */
  long export(BitSet slots, long from, Sink to) throws IOException;

  /** Appends what another node has exported. */
  void receive(byte[] records) throws IOException;

  /** Answers {@link SlotMigrations#askStreams}; does not block. */
  CompletableFuture<byte[]> answer(byte[] question);

  /** Whether a slot has any stream; blocks. */
  boolean hasAny(int slot) throws IOException;

  /** The slots that have any stream; reads all events. */
  BitSet slots() throws IOException;

  /**
   * Gives up the streams of some slots; blocks.
   *
   * @param mayDrop is asked for each slot, while no streams can be received
   * @throws IOException when it says no, or nothing can be written
   */
  void drop(BitSet slots, IntPredicate mayDrop) throws IOException;
}
