package io.hydrion.replication;

import java.io.IOException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Replicated state other than keys, namely the events. Its changes travel in the same replication
 * stream. Thread-safe; a full sync is received by one thread.
 */
public interface ReplicatedState {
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

  /** There is nothing besides the keys. */
  ReplicatedState NONE =
      new ReplicatedState() {
        @Override
        public void write(AuxFields copy) {}

        @Override
        public long end() {
          return 0;
        }

        @Override
        public void notifyEnd() {}

        @Override
        public void receive(String name, byte[] a, int off, int len) {}

        @Override
        public @Nullable Surplus surplus(BooleanSupplier isAborted) {
          return null;
        }

        @Override
        public void replace() {}

        @Override
        public void drop() {}
      };

  /**
   * Writes auxiliary fields into a replica's full sync, covering at least the state at the time of
   * the call.
   */
  void write(AuxFields copy) throws IOException;

  /** The error for a full sync, if {@link #write} is known to fail; else null. Does not block. */
  default @Nullable String copyError() {
    return null;
  }

  /** The end position; 0: there is nothing. May block. */
  long end() throws IOException;

  /**
   * Announces the end position, so that a replica with missing data requests a full sync. Does not
   * block.
   */
  void notifyEnd();

  /**
   * Accepts an auxiliary field from an incoming full sync, if {@link #write} produced it.
   *
   * @throws java.io.UncheckedIOException when it can't be stored
   */
  void receive(String name, byte[] a, int off, int len);

  /**
   * What {@link #replace} would lose; null: nothing.
   *
   * @param isAborted checked repeatedly, also by the result; if true, they fail
   */
  @Nullable Surplus surplus(BooleanSupplier isAborted) throws IOException;

  /**
   * Replaces the current state with the received one; does nothing if the copy has no auxiliary
   * fields.
   */
  void replace() throws IOException;

  /** Discards the received state. */
  void drop();
}
