package io.hydrion.replication;

import java.io.IOException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A module's data beside the keys, such as events. Its changes travel in the same replication
 * stream, and a backup is a full sync. Thread-safe; a full sync is received by one thread.
 */
public interface ReplicatedState {
  /** There is nothing besides the keys. */
  ReplicatedState NONE = new ReplicatedState() {};

  /** Accepts auxiliary fields to include in a full sync alongside the keys. */
  @FunctionalInterface
  interface AuxFields {
    void add(String name, byte[] value) throws IOException;
  }

  /** Current state that the received one lacks. */
  @FunctionalInterface
  interface Surplus {
    void write(AuxFields to) throws IOException;
  }

  /**
   * Writes auxiliary fields into a replica's full sync, covering at least the state at the time of
   * the call.
   */
  default void write(AuxFields copy) throws IOException {}

  /** The error for a full sync, if {@link #write} is known to fail; else null. Does not block. */
  default @Nullable String copyError() {
    return null;
  }

  /** The end position; 0: there is nothing. May block. */
  default long end() throws IOException {
    return 0;
  }

  /** Whether the replication stream has got as far as this position. Does not block. */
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
   * Announces the end position, so that a replica with missing data requests a full sync. Does not
   * block.
   */
  default void notifyEnd() {}

  /**
   * Accepts an auxiliary field from an incoming full sync, if {@link #write} produced it.
   *
   * @throws java.io.UncheckedIOException when it can't be stored
   */
  default void receive(String name, byte[] a, int off, int len) {}

  /**
   * What {@link #replace} would lose; null: nothing.
   *
   * @param isAborted checked repeatedly, also by the result; if true, they fail
   */
  default @Nullable Surplus surplus(BooleanSupplier isAborted) throws IOException {
    return null;
  }

  /**
   * Replaces the current state with the received one; does nothing if the copy has no auxiliary
   * fields.
   */
  default void replace() throws IOException {}

  /** Discards the received state. */
  default void drop() {}
}
