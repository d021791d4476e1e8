package io.hydrion.server.resp;

import io.hydrion.cluster.ReplicationGroup;
import io.hydrion.execution.session.ClientOutput;
import io.hydrion.execution.session.PendingReplies;
import io.hydrion.memory.Heap;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.server.Backend;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelPromise;
import java.util.ArrayDeque;
import java.util.Deque;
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
  private static final class Item {
    private @Nullable ByteBuf reply;
    private final ChannelPromise promise;

    /** The replica confirmation that this reply waits for, or null if none. */
    private @Nullable PendingReplies pendingReplies;

    private Item(@Nullable ByteBuf reply, ChannelPromise promise) {
      this.reply = reply;
      this.promise = promise;
    }
  }

  private final Backend backend;
  private final Connection connection;
  private final ConnectionOutput output;
  private final Channel channel;
  private final Deque<Item> items = new ArrayDeque<>();
  private int places;

  /** The number of queued items that wait for confirmation from replicas. */
  private int held;

  /** The combined replica confirmation that all queued replies wait for, or null if none. */
  private @Nullable PendingReplies awaited;

  /**
   * Whether replies that wait for replicas have been added since the last {@link #awaitReplicas}.
   */
  private boolean isNewlyHeld;

  private volatile long bytes;

  ReplyQueue(Backend backend, Connection connection, ConnectionOutput output, Channel channel) {
    this.backend = backend;
    this.connection = connection;
    this.output = output;
    this.channel = channel;
  }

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

  /** Adds a placeholder for a reply that will come from another node. */
  ClientOutput.Slot reserve() {
    Item item = new Item(null, channel.voidPromise());
    items.add(item);
    places++;
    return reply -> {
      if (channel.eventLoop().inEventLoop()) {
        fill(item, reply);
      } else {
        output.execute(() -> fill(item, reply));
      }
    };
  }

  /** Sends a reply that has come from another node, and those that had to wait for it. */
  private void fill(Item item, OwnedBytes reply) {
    assert channel.eventLoop().inEventLoop();
    if (channel.isActive()) {
      count(reply.length());
      item.reply = ConnectionOutput.wrap(reply);
      places--;
      sendReady();
      if (isEmpty()) {
        connection.closeIfEnded();
      }
    }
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

  /** Requests the replicas' confirmation of the writes that the latest replies depend on. */
  void awaitReplicas() {
    PendingReplies newest = isNewlyHeld ? awaited : null;
    isNewlyHeld = false;
    if (newest != null) {
      backend
          .replication()
          .ackTracker()
          .await(
              newest, isConfirmed -> output.execute(() -> confirm(newest.offset(), isConfirmed)));
    }
  }

  private void confirm(long offset, boolean isConfirmed) {
    assert channel.eventLoop().inEventLoop();
    ReplicationGroup group = isConfirmed ? null : backend.group().get();
    if ((group != null && group.cutsOffUnconfirmed(output.session())) || !channel.isActive()) {
      return;
    }
    if (endWait(offset, isConfirmed)) {
      sendReady();
      connection.resumeStalled();
    } else {
      output.dropHeld();
    }
  }

  /**
   * Ends the wait for replicas for all replies up to a replication offset.
   *
   * @param isConfirmed whether the replicas confirmed; if not, the replies are replaced by errors
   * @return false if a reply could not be replaced by an error, because it was partly sent or the
   *     heap is full
   */
  private boolean endWait(long offset, boolean isConfirmed) {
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
    return true;
  }

  /** Sends the replies up to the first one that still waits. */
  private void sendReady() {
    for (Item next; (next = items.peek()) != null; ) {
      ByteBuf ready = next.reply;
      if (ready == null || next.pendingReplies != null) {
        break;
      }
      items.remove();
      count(-ready.readableBytes());
      output.writeNow(ready, next.promise);
    }
    output.markActive();
    output.flushLater();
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
