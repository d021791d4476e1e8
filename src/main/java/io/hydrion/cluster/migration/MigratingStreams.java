package io.hydrion.cluster.migration;

import java.io.IOException;
import java.util.BitSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Gives slot migrations access to this node's event streams, which move with the hash slot of their
 * name. Thread-safe.
 */
public interface MigratingStreams {
  /** The no-op implementation for a server without an event store. */
  MigratingStreams NONE = new MigratingStreams() {};

  /** Receives exported event records. */
  interface Sink {
    void accept(byte[] records) throws IOException;
  }

  /**
   * Describes a problem with the event store's files, for the node's status, or returns null. Does
   * not block.
   */
  default @Nullable String problem() {
    return null;
  }

  /** False while events cannot be appended because of the disk. Does not block. */
  default boolean isWritable() {
    return true;
  }

  /** Waits until all event appends accepted so far have completed. */
  default void awaitAppends() {}

  /**
   * Exports the event records of the given slots from a position in the event log, and returns the
   * position to continue from.
   */
  default long export(BitSet slots, long from, Sink to) throws IOException {
    return from;
  }

  /** Appends event records that another node has exported. */
  default void receive(byte[] records) throws IOException {
    throw new IOException("this node has no event store");
  }

  /**
   * Handles another node's event store request, sent by {@link SlotMigrations#askStreams}. Does not
   * block.
   */
  default CompletableFuture<byte[]> answer(byte[] question) {
    return CompletableFuture.failedFuture(new IOException("this node has no event store"));
  }

  /** Whether the slot contains any event stream. Blocks. */
  default boolean hasAny(int slot) throws IOException {
    return false;
  }

  /** Returns the slots that contain event streams. This reads all events. */
  default BitSet slots() throws IOException {
    return new BitSet();
  }

  /**
   * Drops the event streams of the given slots. Blocks.
   *
   * @param mayDrop checked for each slot while incoming event streams are locked out
   * @throws IOException if {@code mayDrop} returns false, or writing fails
   */
  default void drop(BitSet slots, IntPredicate mayDrop) throws IOException {}
}
