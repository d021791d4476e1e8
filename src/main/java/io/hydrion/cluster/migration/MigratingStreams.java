package io.hydrion.cluster.migration;

import io.hydrion.durability.Quarantine;
import java.io.IOException;
import java.util.BitSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Gives slot migrations access to this node's event streams, which move with the hash slot of their
 * name. Thread-safe.
 */
public interface MigratingStreams extends SlotContents {
  /*
   * The source keeps a hidden copy of a migrated stream, because reads that began before the
   * handover still use it. Deleting the stream would keep its versions taken, so it could never
   * come back. A reset record removes the copy later, also on replicas.
   */

  /** The no-op implementation for a server without an event store. */
  MigratingStreams NONE = new MigratingStreams() {};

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

  @Override
  default BitSet occupied(BitSet slots) throws IOException {
    return new BitSet();
  }

  @Override
  default Export export(BitSet slots, Sink to, BooleanSupplier isAborted) throws IOException {
    return () -> {};
  }

  @Override
  default void drop(BitSet slots, IntPredicate mayDrop) throws IOException {}

  @Override
  default void quarantine(BitSet slots, Quarantine to, BooleanSupplier isAborted)
      throws IOException {}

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
}
