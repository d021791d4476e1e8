package io.hydrion.server.resp;

import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.session.ReplyBarrier;
import io.hydrion.memory.OwnedBytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The messages that other threads have queued for a connection. Any thread may add messages or read
 * the size; only the connection's event loop removes them.
 */
final class MessageQueue {
  /*
   * Subscribers share a large message in a pooled array. With a copy for each, one message of 1 MB
   * to 400 subscribers exceeds the client limit of a 100 MB cache. A shared direct buffer would not
   * help: TLS copies it for each subscriber, and a missed release would leak.
   */

  /** A message shared by several subscribers is copied to the socket in chunks of this size. */
  private static final int PIECE_BYTES = 64 * 1024;

  /**
   * The maximum number of messages that may stay in a connection's queue while its socket is not
   * writable.
   */
  private static final int WAITING_MAX = 256;

  /** The heap that a message's place in the queue takes. */
  private static final int PLACE_BYTES = 56;

  /** The queue reports its memory in steps of this many bytes. */
  private static final int STEP_BYTES = 2048;

  /**
   * A queued message, with a check of whether it is still wanted at sending time, and what it waits
   * for.
   */
  record Message(
      OwnedBytes bytes, BooleanSupplier wanted, ReplyBarrier barrier, @Nullable Runnable sent) {}

  private final Deque<Message> messages = new ConcurrentLinkedDeque<>();
  private final AtomicLong bytes = new AtomicLong();
  private final AtomicLong heapBytes = new AtomicLong();
  private final ClientMemory memory;
  private int offset;
  private volatile boolean hasHadShared;

  MessageQueue(ClientMemory memory) {
    this.memory = memory;
  }

  /** Whether the queue would report more memory with this message. */
  boolean wouldGrow(Message message) {
    return heapBytes.get() % STEP_BYTES + heapOf(message.bytes) >= STEP_BYTES;
  }

  private static long heapOf(OwnedBytes content) {
    return PLACE_BYTES + (long) content.shareBytes();
  }

  void add(Message message) {
    count(message);
    messages.add(message);
    if (message.bytes.owners() > 1) {
      hasHadShared = true;
    }
  }

  /** Adds a message ahead of all others. The event loop must not be taking messages meanwhile. */
  void addFirst(Message message) {
    count(message);
    messages.addFirst(message);
  }

  /** Counts a message before it is queued, so that the totals are never too low. */
  private void count(Message message) {
    bytes.addAndGet(message.bytes.length());
    charge(heapOf(message.bytes));
  }

  private void charge(long delta) {
    long after = heapBytes.addAndGet(delta);
    long steps = after / STEP_BYTES - (after - delta) / STEP_BYTES;
    if (steps != 0) {
      memory.countQueuedMessages(steps * STEP_BYTES);
    }
  }

  @Nullable Message peek() {
    return messages.peek();
  }

  /** Removes the first message; the caller owns its bytes. */
  OwnedBytes remove() {
    OwnedBytes first = messages.remove().bytes;
    bytes.addAndGet(-first.length());
    charge(-heapOf(first));
    offset = 0;
    return first;
  }

  /**
   * The number of bytes of the first queued message that {@link #takePiece} has already returned.
   */
  int offset() {
    return offset;
  }

  /** A copy of the next piece of the first message; null if only its last piece is left. */
  @Nullable ByteBuf takePiece(ByteBufAllocator allocator) {
    OwnedBytes first = messages.element().bytes;
    if (first.length() - offset <= PIECE_BYTES) {
      return null;
    }
    ByteBuf piece =
        allocator.directBuffer(PIECE_BYTES).writeBytes(first.array(), offset, PIECE_BYTES);
    offset += PIECE_BYTES;
    return piece;
  }

  /**
   * Whether the queue holds too many messages to keep them waiting for the socket to become
   * writable.
   */
  boolean isLong() {
    return messages.stream().skip(WAITING_MAX).findAny().isPresent();
  }

  int size() {
    return messages.size();
  }

  /** The total length of the queued messages, including chunks already taken from the first one. */
  long bytes() {
    return bytes.get();
  }

  /**
   * Returns the part of {@link #bytes} that is charged to other clients. The size of a message
   * shared by several subscribers is split evenly among them.
   */
  long bytesOfOthers() {
    return !hasHadShared
        ? 0
        : messages.stream()
            .limit(WAITING_MAX)
            .map(Message::bytes)
            .mapToLong(each -> each.length() - each.length() / each.owners())
            .sum();
  }
}
