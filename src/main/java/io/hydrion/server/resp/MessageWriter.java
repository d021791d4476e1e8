package io.hydrion.server.resp;

import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.server.resp.MessageQueue.Message;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelPromise;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Writes the messages that other threads send to a client, such as those of PUBLISH and MONITOR, or
 * the reply of a served blocking command. Any thread may send; the connection's own event loop
 * writes, so that a message never splits a reply.
 */
final class MessageWriter {
  /*
   * A large message that other subscribers share stays in the queue, and is copied only as fast as
   * the socket takes it. Whatever bypasses the queue calls writeAll first, which copies the rest.
   */

  /** Short messages are sent in buffers of up to this size. */
  private static final int BATCH_BYTES = 16 * 1024;

  private final ConnectionOutput output;
  private final Channel channel;
  private final Session session;
  private final ClientMemory memory;
  private final MessageQueue messages;
  private final AtomicBoolean scheduled = new AtomicBoolean();

  /** Whether messages stay queued until a reply has been put ahead of them. */
  private volatile boolean isHolding;

  MessageWriter(ConnectionOutput output, Channel channel, ClientMemory memory) {
    this.output = output;
    this.channel = channel;
    this.memory = memory;
    session = output.session();
    messages = new MessageQueue(memory);
  }

  /** The messages that have not been written yet. */
  MessageQueue queue() {
    return messages;
  }

  void send(Message message) {
    if (messages.wouldGrow(message)) {
      memory.closeIfFlooded(session);
    }
    if (session.isCutOff()) {
      message.bytes().release();
      return;
    }
    messages.add(message);
    schedule();
  }

  /** Keeps the messages queued until {@link #reply} or {@link #release}. */
  void hold() {
    assert channel.eventLoop().inEventLoop() && messages.offset() == 0;
    isHolding = true;
  }

  /** Sends the reply of a suspended client, ahead of the messages if those are held. */
  void reply(Message reply) {
    if (isHolding) {
      messages.addFirst(reply);
      isHolding = false;
      schedule();
    } else {
      send(reply);
    }
  }

  /** Ends a hold for which no reply has come, as with CLIENT REPLY OFF. */
  void release() {
    if (isHolding) {
      isHolding = false;
      schedule();
    }
  }

  /** Discards the messages after the channel has closed. */
  void clear() {
    isHolding = false;
    writeAll();
  }

  /** Has the event loop write and flush the queued messages. */
  void schedule() {
    if (scheduled.compareAndSet(false, true)) {
      output.execute(this::sendQueued);
    }
  }

  private void sendQueued() {
    if (!channel.eventLoop().inEventLoop()) {
      output.execute(this::sendQueued); // the connection has moved to another loop meanwhile
      return;
    }
    scheduled.set(false);
    writeQueued(true);
    output.flush();
    if (session.peer() == Session.Peer.CLIENT && channel.isWritable()) {
      output.markActive();
    }
  }

  /** Writes the messages queued so far, even if the socket is not writable. */
  void writeAll() {
    writeQueued(false);
  }

  /**
   * Writes the messages queued so far, combining short ones in one buffer. Messages that arrive
   * meanwhile are left for a later call, so that a fast publisher cannot monopolize the event loop.
   *
   * @param mayWait whether a message shared with other subscribers may stay queued until the socket
   *     is writable
   */
  private void writeQueued(boolean mayWait) {
    if (isHolding) {
      output.checkOutput();
      return;
    }
    ByteBuf batch = null;
    long left = messages.bytes();
    // A write may run listeners that re-enter this method, so peek at the queue again after each
    // write.
    for (Message message; left >= 0 && (message = messages.peek()) != null; ) {
      int length = message.bytes().length();
      int written = messages.offset();
      if (!channel.isActive()
          || session.isCutOff()
          || (written == 0 && !message.wanted().getAsBoolean())) {
        left -= length;
        messages.remove().release();
        continue;
      }
      output.awaitLog(message.barrier().logPosition());
      boolean isPlain = message.sent() == null && message.barrier().replicas() == null;
      if (batch != null && (!isPlain || length > batch.writableBytes())) {
        output.write(batch, channel.voidPromise());
        batch = null;
        continue;
      }
      if (mayWait && batch == null && !output.isExpecting() && message.bytes().owners() > 1) {
        if (!channel.isWritable() && !messages.isLong()) {
          output.checkOutput();
          // Flush now and continue if the socket accepts more. Sending only one chunk per event
          // loop cycle would make the subscriber fall behind publishers.
          output.flush();
          if (channel.isWritable()) {
            continue;
          }
          return;
        }
        ByteBuf piece = channel.isWritable() ? messages.takePiece(channel.alloc()) : null;
        if (piece != null) {
          output.write(piece, channel.voidPromise());
          continue;
        }
      }
      left -= length;
      OwnedBytes bytes = messages.remove();
      if (batch == null && isPlain && length < BATCH_BYTES / 2) {
        if (output.tryStage(bytes.array(), length)) {
          bytes.release();
          continue;
        } else if (left > 0) {
          batch = channel.alloc().directBuffer((int) Math.min(BATCH_BYTES, length + left));
        }
      }
      if (batch != null) {
        batch.writeBytes(bytes.array(), 0, length);
        bytes.release();
      } else {
        output.write(
            ConnectionOutput.wrap(bytes).skipBytes(written),
            promise(message.sent()),
            message.barrier().replicas());
      }
    }
    if (batch != null) {
      output.write(batch, channel.voidPromise());
    }
  }

  /** Returns a promise that runs the callback, if any, once a message has been sent. */
  private ChannelPromise promise(@Nullable Runnable sent) {
    return sent == null
        ? channel.voidPromise()
        : channel
            .newPromise()
            .addListener(
                done -> {
                  if (done.isSuccess()) {
                    sent.run();
                  }
                });
  }
}
