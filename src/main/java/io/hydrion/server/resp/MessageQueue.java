package io.hydrion.server.resp;

import io.hydrion.execution.session.PendingReplies;
import io.hydrion.memory.OwnedBytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** What other threads have for a connection. Any thread may add and count; only its loop takes. */
final class MessageQueue {
  /** A shared message is copied in pieces of this size. */
  private static final int PIECE_BYTES = 64 * 1024;

  /** At most this many messages wait here for the socket. */
  private static final int WAITING_MAX = 256;

  /**
   * A message, whether it is still wanted when its turn comes, and the log position and the
   * replicas it waits for.
   */
  record Message(
      OwnedBytes bytes,
      BooleanSupplier wanted,
      long position,
      @Nullable PendingReplies pendingReplies,
      @Nullable Runnable sent) {}

  private final Queue<Message> messages = new ConcurrentLinkedQueue<>();
  private final AtomicLong bytes = new AtomicLong();
  private int offset;
  private volatile boolean hasHadShared;

  void add(Message message) {
    bytes.addAndGet(message.bytes.length()); // first: the count covers the whole queue
    messages.add(message);
    if (message.bytes.owners() > 1) {
      hasHadShared = true;
    }
  }

  @Nullable Message peek() {
    return messages.peek();
  }

  /** Removes the first message; the caller owns its bytes. */
  OwnedBytes remove() {
    OwnedBytes first = messages.remove().bytes;
    bytes.addAndGet(-first.length());
    offset = 0;
    return first;
  }

  /** How many bytes of the first message have been taken as pieces. */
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

  /** Whether there are too many messages to let them wait. */
  boolean isLong() {
    return messages.stream().skip(WAITING_MAX).findAny().isPresent();
  }

  int size() {
    return messages.size();
  }

  /** The length of all messages, with the pieces that have been taken. */
  long bytes() {
    return bytes.get();
  }

  /** The part of {@link #bytes} that the other owners of shared messages are charged for. */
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
