package io.hydrion.server.resp;

import io.hydrion.execution.session.PendingReplies;
import io.hydrion.memory.Heap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelPromise;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The replies of a connection while some of them are still to come from other nodes, or wait for
 * replicas. Belongs to the connection's event loop.
 */
final class ReplyQueue {
  /**
   * A client is paused once this many of its replies, or groups of replies, are waiting for other
   * nodes or replicas.
   */
  private static final int PLACES_MAX = 1024;

  /** A reply, or a placeholder for a reply that has not arrived yet. */
  static final class Item {
    private @Nullable ByteBuf reply;
    private final ChannelPromise promise;

    /** The replica confirmation that this reply waits for, or null if none. */
    private @Nullable PendingReplies pendingReplies;

    private Item(@Nullable ByteBuf reply, ChannelPromise promise) {
      this.reply = reply;
      this.promise = promise;
    }
  }

  private final Deque<Item> items = new ArrayDeque<>();
  private int places;

  /** The number of queued items that wait for confirmation from replicas. */
  private int held;

  /** The combined replica confirmation that all queued replies wait for, or null if none. */
  private @Nullable PendingReplies awaited;

  /** Whether replies that wait for replicas have been added since the last {@link #takeHeld}. */
  private boolean isNewlyHeld;

  private volatile long bytes;

  boolean isEmpty() {
    return items.isEmpty();
  }

  boolean isFull() {
    return places + held >= PLACES_MAX;
  }

  /** Whether any queued reply waits for confirmation from replicas. */
  boolean isHeld() {
    return held > 0;
  }

  /** The total size of the queued replies, in bytes. Any thread may call it. */
  long bytes() {
    return bytes;
  }

  Item reserve(ChannelPromise promise) {
    Item item = new Item(null, promise);
    items.add(item);
    places++;
    return item;
  }

  void add(ByteBuf reply, ChannelPromise promise) {
    items.add(new Item(reply, promise));
    count(reply.readableBytes());
  }

  /** Adds replies some of which wait for replicas. */
  void hold(ByteBuf replies, ChannelPromise promise, PendingReplies pending) {
    Item item = new Item(replies, promise);
    item.pendingReplies = pending;
    items.add(item);
    count(replies.readableBytes());
    held++;
    // Merge the awaited replica acknowledgements into a new PendingReplies, because the previous
    // object may still be in use and must not change.
    PendingReplies next = new PendingReplies();
    next.include(pending);
    if (awaited != null) {
      next.include(awaited);
    }
    awaited = next;
    isNewlyHeld = true;
  }

  /**
   * Returns the replica confirmation that all queued replies wait for, or null if nothing was added
   * since the last call.
   */
  @Nullable PendingReplies takeHeld() {
    PendingReplies taken = isNewlyHeld ? awaited : null;
    isNewlyHeld = false;
    return taken;
  }

  /**
   * Ends the wait for replicas for all replies up to a replication offset, and passes on the
   * replies that are now ready.
   *
   * @param isConfirmed whether the replicas confirmed; if not, the replies are replaced by errors
   * @return false if a reply could not be replaced by an error, because it was partly sent or the
   *     heap is full
   */
  boolean confirm(long offset, boolean isConfirmed, BiConsumer<ByteBuf, ChannelPromise> to) {
    for (Item item : items) {
      PendingReplies why = item.pendingReplies;
      ByteBuf replies = item.reply;
      if (why != null && replies != null && why.offset() <= offset) {
        if (!isConfirmed) {
          if (why.isTorn()) {
            return false;
          }
          byte[] errors =
              Heap.tryAllocate(
                  // Replacing the replies with errors needs about four times their size, for a copy
                  // of them and a growing output array.
                  4L * replies.readableBytes(), () -> why.refuse(ByteBufUtil.getBytes(replies)));
          if (errors == null) {
            return false;
          }
          count(errors.length - replies.readableBytes());
          item.reply = Unpooled.wrappedBuffer(errors);
          replies.release();
        }
        item.pendingReplies = null;
        held--;
      }
    }
    if (held == 0) {
      awaited = null;
    }
    drainTo(to);
    return true;
  }

  /** Fills a placeholder with its reply, and passes on all replies that are now ready. */
  void fill(Item item, ByteBuf reply, BiConsumer<ByteBuf, ChannelPromise> to) {
    item.reply = reply;
    places--;
    count(reply.readableBytes());
    drainTo(to);
  }

  private void drainTo(BiConsumer<ByteBuf, ChannelPromise> to) {
    for (Item next; (next = items.peek()) != null; ) {
      ByteBuf ready = next.reply;
      if (ready == null || next.pendingReplies != null) {
        return;
      }
      items.remove();
      count(-ready.readableBytes());
      to.accept(ready, next.promise);
    }
  }

  // The non-atomic update of the volatile byte count is safe, because only the event loop writes
  // it.
  private void count(long delta) {
    bytes += delta;
  }

  /** Drops all replies of a connection that has ended. */
  void clear() {
    for (Item item : items) {
      if (item.reply != null) {
        item.reply.release();
      }
    }
    items.clear();
    held = 0;
    awaited = null;
    isNewlyHeld = false;
    bytes = 0;
  }
}
