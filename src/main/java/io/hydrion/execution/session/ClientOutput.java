package io.hydrion.execution.session;

import io.hydrion.memory.OwnedBytes;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Sends replies and messages to a client. Any thread may call it. */
public interface ClientOutput {
  /** A placeholder in the client's output for a reply that will arrive later. */
  interface Slot {
    /** Fills the placeholder with the reply. Any thread may call this. */
    void fill(OwnedBytes reply);
  }

  /**
   * Keeps a place for a reply after those written so far, so that the client's next commands can
   * run before it comes. Called by the thread that runs the client's commands.
   *
   * @return null when the client has to wait instead
   */
  default @Nullable Slot reserve() {
    return null;
  }

  /** Whether the client speaks RESP over TLS. */
  default boolean isEncrypted() {
    return false;
  }

  /** Sends bytes after all that were sent before. */
  void send(byte[] bytes);

  /**
   * Whether this output sends {@link OwnedBytes} without copying them on the heap, and releases
   * them afterwards.
   */
  default boolean takesPooled() {
    return false;
  }

  /** Whether the client reads one stream of RESP, in which pushes may stand between replies. */
  default boolean takesPushes() {
    return false;
  }

  /**
   * Sends bytes immediately, ahead of queued tasks. Call this only on the client's thread, between
   * commands.
   */
  default void sendNow(byte[] bytes) {
    send(bytes);
  }

  /** Whether messages from other threads are waiting for the client's thread to write them. */
  default boolean hasQueuedMessages() {
    return false;
  }

  /**
   * Writes the waiting messages after the replies so far. Call this only on the client's thread,
   * between two replies.
   */
  default void writeQueuedMessages() {}

  /**
   * Delays flushing the latest replies until a short task on another thread completes. Ignored if a
   * succession of such tasks could delay them indefinitely. Called by the thread that runs the
   * client's commands.
   */
  default void flushAfter(CompletionStage<?> task) {}

  /**
   * Submits a no-op task to the connection's thread. The future completes once that thread has run
   * it.
   */
  default Future<?> ping() {
    return CompletableFuture.runAsync(() -> {}, this::execute);
  }

  /** Sends the first bytes of an array that the caller will reuse. */
  default void sendCopy(byte[] bytes, int length) {
    send(Arrays.copyOf(bytes, length));
  }

  /**
   * Sends replies to a suspended client once they have passed their barrier, and takes ownership of
   * the bytes. Only {@link ClientWait} calls this.
   */
  default void reply(OwnedBytes bytes, ReplyBarrier barrier) {
    send(bytes.toBytes());
  }

  /**
   * Keeps messages waiting until the suspended client has its {@link #reply}, or is resumed. Called
   * on the client's thread.
   */
  default void holdMessages() {}

  /**
   * Sends bytes unless they are no longer wanted by the time they can be sent: a message must not
   * follow the reply that ends its subscription.
   */
  default void send(byte[] bytes, BooleanSupplier wanted) {
    send(bytes);
  }

  /** Sends bytes if they are still wanted at send time, and takes ownership of them. */
  default void send(OwnedBytes bytes, BooleanSupplier wanted) {
    send(bytes.toBytes(), wanted);
  }

  /**
   * Like {@link #send(byte[], BooleanSupplier)}, but runs {@code sent} once the bytes have been
   * transmitted, so that a producer can limit the data in flight. It is not run for dropped bytes.
   */
  default void send(byte[] bytes, BooleanSupplier wanted, Runnable sent) {
    send(bytes, wanted);
    sent.run();
  }

  /**
   * Closes the connection; if {@code gently}, after everything sent before has been transmitted.
   */
  void close(boolean gently);

  /**
   * Calls {@link Session#resume} on the client's thread, and then runs its next commands. Only
   * {@link ClientWait} calls this.
   */
  void resume();

  /**
   * Reports that the client's wait now {@linkplain ClientWait#endsOnDeparture ends} if it leaves.
   */
  default void watchForDeparture() {}

  /** How many bytes are still to be transmitted. */
  long pendingBytes();

  /**
   * Roughly how many bytes have been transmitted, including parts of a reply that is still pending.
   * Always 0 if the connection does not count them.
   */
  default long sentBytes() {
    return 0;
  }

  /**
   * Whether the connection has no output waiting, and reports each change of its memory by itself.
   * The periodic checks of clients skip it then. Any thread may call it.
   */
  default boolean isAccountedFor() {
    return false;
  }

  /**
   * Returns the unsent bytes charged to this client. A message shared with other clients counts
   * only in part.
   */
  default long chargedBytes() {
    return pendingBytes();
  }

  /**
   * Runs a task once most of what has been sent is transmitted; only one task can wait for that.
   * Called by the thread that runs the client's commands.
   */
  default void whenDrained(Runnable task) {
    execute(task);
  }

  /** Returns the number of buffers that hold the unsent output. */
  default int pendingPieces() {
    return 0;
  }

  /** The connection's file descriptor; -1 when it has none. */
  default int descriptor() {
    return -1;
  }

  /** The number of the thread that serves the connection, from 0. */
  default int ioThread() {
    return 0;
  }

  /**
   * Runs a task later on the thread that runs the client's commands, or at once if the client has
   * no thread of its own.
   */
  void execute(Runnable task);

  /** Like {@link #execute}, but after a delay. An output without a timer ignores the delay. */
  default void schedule(Runnable task, long delayNanos) {
    execute(task);
  }

  /** Whether the client is being served without running commands, so that it is not idle. */
  default boolean isBusy() {
    return false;
  }

  /**
   * Moves the connection of a replica to the event loop that serves no clients, once the reply to
   * its current command has been sent. Called by the thread that runs the client's commands.
   */
  default void moveToReplicationLoop() {}

  /**
   * Turns another node's connection into that of a client which the node relays. The node gets OK,
   * or the error if the client is refused. An output that does not support this is closed.
   *
   * @param userNames the user names in the client's TLS certificate
   */
  default void handOverTo(SessionAddresses client, List<String> userNames) {
    close(false);
  }
}
