package io.hydrion.server;

import io.hydrion.execution.session.Departure;
import io.hydrion.security.tls.TlsPeer;
import io.hydrion.util.Bytes;
import io.hydrion.util.Uninterruptibles;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.util.ReferenceCountUtil;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Lets one virtual thread read and write a Netty channel with blocking calls, with backpressure in
 * both directions. Its methods throw {@link UncheckedIOException} when the connection has ended.
 */
final class BlockingSocket extends ChannelInboundHandlerAdapter {
  /** Reading from the network pauses while this many bytes wait for the thread. */
  private static final int UNREAD_MAX = 64 * 1024;

  /** The memory of a queued chunk besides its bytes. */
  private static final int CHUNK_BYTES = 64;

  private final Channel channel;
  private final Runnable onInput;
  private final Consumer<Departure> onDeparture;

  /** The chunks that have arrived. An empty one marks the end of the input. */
  private final BlockingQueue<byte[]> input = new LinkedBlockingQueue<>();

  private final AtomicLong unreadBytes = new AtomicLong();
  private final CompletableFuture<TlsPeer> handshake = new CompletableFuture<>();
  private volatile boolean hasEndedInput;
  private volatile int unsentBytes;

  /** Completes when the kernel has taken the last bytes that the thread has sent. */
  private Future<?> lastSent = CompletableFuture.completedFuture(null);

  /** The chunk that the thread is reading. */
  private ByteBuffer chunk = ByteBuffer.allocate(0);

  /**
   * @param onInput runs on the event loop whenever {@link #unreadBytes} has grown
   * @param onDeparture runs on the event loop when the input or the connection ends
   */
  BlockingSocket(Channel channel, Runnable onInput, Consumer<Departure> onDeparture) {
    this.onDeparture = onDeparture;
    this.channel = channel;
    this.onInput = onInput;
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    byte[] bytes = ByteBufUtil.getBytes((ByteBuf) message);
    ReferenceCountUtil.release(message);
    if (bytes.length > 0) {
      unreadBytes.addAndGet(CHUNK_BYTES + bytes.length);
      input.add(bytes);
      updateReading();
      onInput.run();
    }
  }

  private void updateReading() {
    if (!hasEndedInput) {
      channel.config().setAutoRead(unreadBytes.get() < UNREAD_MAX);
    }
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event instanceof TlsPeer peer) {
      handshake.complete(peer);
    } else if (event == ChannelInputShutdownEvent.INSTANCE) {
      endInput(Departure.END_OF_INPUT);
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    endInput(Departure.DISCONNECT);
  }

  private void endInput(Departure how) {
    hasEndedInput = true;
    onDeparture.accept(how);
    input.add(Bytes.EMPTY);
    handshake.completeExceptionally(new ClosedChannelException());
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    ctx.close();
  }

  long unreadBytes() {
    return unreadBytes.get();
  }

  int unsentBytes() {
    return unsentBytes;
  }

  /** Fills an array from an offset to its end. */
  void read(byte[] to, int offset) {
    for (int at = offset; at < to.length; ) {
      if (!chunk.hasRemaining()) {
        takeChunk();
      }
      int length = Math.min(to.length - at, chunk.remaining());
      chunk.get(to, at, length);
      at += length;
    }
  }

  private void takeChunk() {
    chunk = ByteBuffer.wrap(Bytes.EMPTY); // an idle client should not keep its last chunk
    Uninterruptibles.run(() -> chunk = ByteBuffer.wrap(input.take()));
    if (!chunk.hasRemaining()) {
      throw closed();
    }
    if (unreadBytes.getAndAdd(-CHUNK_BYTES - chunk.capacity()) >= UNREAD_MAX) {
      // Waiting here also lets other virtual threads run while this client sends without a pause.
      await(CompletableFuture.runAsync(this::updateReading, channel.eventLoop()));
    }
  }

  /** Starts sending bytes, once the kernel has taken the previous ones. */
  void send(byte[] bytes, int offset, int length) {
    awaitSent();
    unsentBytes = length;
    CompletableFuture<@Nullable Void> sent = new CompletableFuture<>();
    ChannelFutureListener listener =
        result -> {
          unsentBytes = 0;
          if (result.isSuccess()) {
            sent.complete(null);
          } else {
            sent.completeExceptionally(result.cause());
          }
        };
    channel
        .eventLoop()
        .execute(
            () ->
                channel
                    .writeAndFlush(Unpooled.wrappedBuffer(bytes, offset, length))
                    .addListener(listener));
    lastSent = sent;
  }

  /** Waits until the kernel has taken all bytes. */
  void awaitSent() {
    await(lastSent);
  }

  /**
   * Sends a last reply in plaintext, and completes a TLS handshake. Fails if there is unread input,
   * which a third party could have injected to have it taken for encrypted.
   *
   * @param install adds TLS to the channel, or returns false
   */
  TlsPeer startTls(byte[] reply, BooleanSupplier install) {
    channel
        .eventLoop()
        .execute(
            () -> {
              if (chunk.hasRemaining() || !input.isEmpty()) {
                channel.close();
                return;
              }
              channel.writeAndFlush(Unpooled.wrappedBuffer(reply));
              if (!install.getAsBoolean()) {
                channel.close();
              }
            });
    return await(handshake);
  }

  static <T> T await(Future<T> future) {
    try {
      return future.get();
    } catch (ExecutionException | InterruptedException e) {
      throw closed();
    }
  }

  static UncheckedIOException closed() {
    return new UncheckedIOException(new ClosedChannelException());
  }
}
