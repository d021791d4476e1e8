package io.hydrion.server.resp;

import io.netty.channel.IoHandle;
import io.netty.channel.IoHandler;
import io.netty.channel.IoHandlerContext;
import io.netty.channel.IoRegistration;
import io.netty.channel.epoll.EpollIoHandle;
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
    return transport.register(
        context != null && handle instanceof EpollIoHandle epoll
            ? new DirectSocket(epoll, context)
            : handle);
  }

  @Override
  public void initialize() {
    transport.initialize();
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
