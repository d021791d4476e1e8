package io.hydrion.replication;

import java.io.IOException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A module's data beside the keys, such as events. Its changes travel in the same replication
 * stream, and a backup is a full sync. Thread-safe; a full sync is received by one thread.
 */
public interface ReplicatedState {
  /** The no-op implementation, for servers that replicate no module data outside the keyspace. */
  ReplicatedState NONE = new ReplicatedState() {};

  /** Accepts auxiliary fields to include in a full sync alongside the keys. */
  @FunctionalInterface
  interface AuxFields {
    void add(String name, byte[] value) throws IOException;
  }

  /** Local module data that a received full sync does not contain. */
  @FunctionalInterface
  interface Surplus {
    void write(AuxFields to) throws IOException;
  }

  /** The module's part of one full sync or checkpoint. Its methods are called in their order. */
  interface Copy extends AutoCloseable {
    /** Called at the instant of the keys' snapshot, while writes are blocked. Does not block. */
    default void atMoment() {}

    /** Writes auxiliary fields that cover at least the state at that instant. */
    default void write(AuxFields to) throws IOException {}

    /** Releases what {@link #atMoment} has retained. */
    @Override
    default void close() {}
  }

  /** Prepares a copy, before the snapshot of the keys begins. May block. */
  default Copy newCopy() throws IOException {
    return new Copy() {};
  }

  /**
   * The error for a full sync, if {@link Copy#write} is known to fail; else null. Does not block.
   */
  default @Nullable String copyError() {
    return null;
  }

  /** Whether the module cannot write its files, for example on a full disk. Does not block. */
  default boolean isDiskFailing() {
    return false;
  }

  /** Whether the module has data, or files that it has not opened yet. Does not open them. */
  default boolean mayHaveData() {
    return false;
  }

  /**
   * Returns the end position of the module's replicated data, or 0 if there is no data. May block.
   */
  default long end() throws IOException {
    return 0;
  }

  /**
   * Returns whether the module's data up to this position has reached the replication stream. Does
   * not block.
   */
  default boolean hasReached(long position) {
    return position <= 0;
  }

  /**
   * Applies a change that has come from the primary.
   *
   * @throws IOException when that is not possible now; the primary must be asked for it again
   */
  default void apply(byte[] a, int off, int len) throws IOException {}

  /**
   * Sends the end position of the module's data to the replicas, so that a replica with missing
   * data requests a full sync. Does not block.
   */
  default void notifyEnd() {}

  /**
   * Accepts an auxiliary field from an incoming full sync, if {@link Copy#write} produced it.
   *
   * @throws java.io.UncheckedIOException when it can't be stored
   */
  default void receive(String name, byte[] a, int off, int len) {}

  /**
   * Returns the local data that {@link #replace} would lose by installing the full sync, or null if
   * there is none.
   *
   * @param isAborted polled by this method and by the returned object; true makes them fail
   */
  default @Nullable Surplus surplus(BooleanSupplier isAborted) throws IOException {
    return null;
  }

  /**
   * Replaces the module's data with the data received in a full sync. Does nothing if the snapshot
   * had no auxiliary fields for the module.
   */
  default void replace() throws IOException {}

  /** Discards the module data received in a full sync. */
  default void drop() {}

  /**
   * Stops delivering to subscribers, so that {@link #replace} does not end their subscriptions. May
   * block.
   */
  default void suspendSubscriptions() {}

  /** Lets the suspended subscribers continue at the end of the current data. May block. */
  default void resumeSubscriptions() {}
}
