package io.hydrion.util.io;

import io.netty.channel.IoEventLoop;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.SingleThreadIoEventLoop;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadFactory;

/**
 * Event loops that always close their channels when they shut down. Thread-safe.
 *
 * <p>A loop of Netty 4.2 closes them only if it sees the request between its I/O and its tasks. If
 * the request has no quiet period and arrives during a task, that loop ends with its sockets open.
 */
public class ClosingEventLoopGroup extends MultiThreadIoEventLoopGroup {
  public ClosingEventLoopGroup(int threads, ThreadFactory factory, IoHandlerFactory handlers) {
    super(threads, factory, handlers);
  }

  @Override
  protected final IoEventLoop newChild(
      Executor executor, IoHandlerFactory handlers, Object... args) {
    return new SingleThreadIoEventLoop(this, executor, handlers) {
      @Override
      protected boolean confirmShutdown() {
        if (!isShuttingDown()) {
          return false;
        }
        ioHandler().prepareToDestroy();
        return super.confirmShutdown();
      }
    };
  }
}
