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
  /** A client has to wait when so many of its replies, or groups of them, do. */
  private static final int PLACES_MAX = 1024;

  /** A reply, or its place while it is still to come. */
  static final class Item {
    private @Nullable ByteBuf reply;
    private final ChannelPromise promise;

    /** What it waits for from replicas; null: nothing. */
    private @Nullable PendingReplies pendingReplies;

    private Item(@Nullable ByteBuf reply, ChannelPromise promise) {
      this.reply = reply;
      this.promise = promise;
    }
  }

  private final Deque<Item> items = new ArrayDeque<>();
  private int places;

  /** How many items wait for replicas. */
  private int held;

  /** What all items wait for from replicas; null: nothing. */
  private @Nullable PendingReplies awaited;

  /** Whether some of that has been added since {@link #takeHeld}. */
  private boolean isNewlyHeld;

  private volatile long bytes;

  boolean isEmpty() {
    return items.isEmpty();
  }

  boolean isFull() {
    return places + held >= PLACES_MAX;
  }

  /** Whether anything waits for replicas. */
  boolean isHeld() {
    return held > 0;
  }

  /** How many bytes wait here; for any thread. */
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
    PendingReplies next = new PendingReplies(); // others may still look at the one before
    next.include(pending);
    if (awaited != null) {
      next.include(awaited);
    }
    awaited = next;
    isNewlyHeld = true;
  }

  /**
   * Returns what the latest replies and all before them wait for; null when that has been returned
   * before.
   */
  @Nullable PendingReplies takeHeld() {
    PendingReplies taken = isNewlyHeld ? awaited : null;
    isNewlyHeld = false;
    return taken;
  }

  /**
   * Ends the wait for replicas of all replies up to an offset of the stream, and passes on those
   * that wait for nothing any more.
   *
   * @param isConfirmed otherwise errors take their place
   * @return false when one of them cannot become an error: it has been sent in part, or the heap
   *     has no memory
   */
  boolean confirm(long offset, boolean isConfirmed, BiConsumer<ByteBuf, ChannelPromise> to) {
    boolean worked = true;
    for (Item item : items) {
      PendingReplies why = item.pendingReplies;
      ByteBuf replies = item.reply;
      if (why != null && replies != null && why.offset() <= offset) {
        if (!isConfirmed) {
          byte[] errors =
              Heap.tryAllocate(
                  4L * replies.readableBytes(), // a copy, and an array that grows
                  () -> why.refuse(ByteBufUtil.getBytes(replies)));
          if (errors == null) {
            return false;
          }
          worked &= !why.isTorn();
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
    return worked;
  }

  /** Puts a reply in its place, and passes on all replies that wait for nothing any more. */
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

  // only the event loop writes it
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
