package io.hydrion.server.resp;

import io.netty.channel.IoEvent;
import io.netty.channel.IoHandle;
import io.netty.channel.IoHandler;
import io.netty.channel.IoHandlerContext;
import io.netty.channel.IoRegistration;
import io.netty.channel.epoll.EpollIoHandle;
import io.netty.channel.nio.NioIoHandle;
import java.nio.channels.SelectableChannel;
import org.jspecify.annotations.Nullable;

/**
 * Wraps an event loop's transport, to tell the {@link LoopContext} when all ready sockets have been
 * read. Their commands then run before any task does, so a task never finds input waiting in a
 * batch. It also puts a {@link DirectSocket} in front of each epoll channel.
 */
final class BatchingIoHandler implements IoHandler {
  private final IoHandler transport;
  private @Nullable LoopContext context;

  BatchingIoHandler(IoHandler transport) {
    this.transport = transport;
  }

  /** Must be called before the event loop's thread starts. */
  void setContext(LoopContext value) {
    context = value;
  }

  @Override
  public int run(IoHandlerContext cycle) {
    LoopContext loop = context;
    if (loop == null) {
      return transport.run(cycle); // the server has failed to start, and is shutting down
    }
    loop.beginPolling();
    int ready = transport.run(cycle);
    loop.endPolling();
    return ready;
  }

  @Override
  public IoRegistration register(IoHandle handle) throws Exception {
    if (context != null && handle instanceof EpollIoHandle epoll) {
      return transport.register(new DirectSocket(epoll, context));
    } else if (context != null && handle instanceof NioIoHandle nio) {
      return transport.register(new NioSocket(nio, context));
    }
    return transport.register(handle);
  }

  /** Passes on the events of an NIO channel when {@link LoopContext#mayServe} allows it. */
  @SuppressWarnings("try") // close() declares what Netty's interface does
  private record NioSocket(NioIoHandle channel, LoopContext loop) implements NioIoHandle {
    @Override
    public void handle(IoRegistration registration, IoEvent event) {
      if (loop.mayServe()) {
        channel.handle(registration, event);
      }
    }

    @Override
    public SelectableChannel selectableChannel() {
      return channel.selectableChannel();
    }

    @Override
    public void registered() {
      channel.registered();
    }

    @Override
    public void unregistered() {
      channel.unregistered();
    }

    @Override
    public void close() throws Exception {
      channel.close();
    }
  }

  @Override
  public void initialize() {
    transport.initialize();
    if (context != null) {
      context.worker.context().telemetry().watchCurrentThread(context.worker.watch());
    }
  }

  @Override
  public void wakeup() {
    transport.wakeup();
  }

  @Override
  public boolean isCompatible(Class<? extends IoHandle> type) {
    return transport.isCompatible(type);
  }

  @Override
  public void prepareToDestroy() {
    transport.prepareToDestroy();
  }

  @Override
  public void destroy() {
    transport.destroy();
    if (context != null) {
      context.buffers.close();
    }
  }
}
