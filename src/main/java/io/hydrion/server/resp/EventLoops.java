package io.hydrion.server.resp;

import io.hydrion.util.NonBlockingThreads;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.io.ClosingEventLoopGroup;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.EventLoop;
import io.netty.channel.IoHandlerFactory;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The event loops of the RESP port, which take new connections round-robin. Thread-safe.
 *
 * <p>Clients on this machine need cores too, so they can be kept to the first few loops. With more
 * busy threads than cores, a reply would wait for a time slice of the scheduler (decision 218).
 */
final class EventLoops extends ClosingEventLoopGroup {
  private final List<EventLoop> localLoops = new ArrayList<>();
  private final AtomicInteger localConnections = new AtomicInteger();

  /**
   * @param localThreads how many of the threads serve clients on this machine
   */
  EventLoops(int threads, int localThreads, String name, IoHandlerFactory handlers) {
    super(threads, NonBlockingThreads.factory(new DefaultThreadFactory(name)), handlers);
    forEach(
        loop -> {
          if (localLoops.size() < localThreads) {
            localLoops.add((EventLoop) loop);
          }
        });
  }

  @Override
  public ChannelFuture register(Channel channel) {
    if (!isLocalClient(channel)) {
      return super.register(channel);
    }
    int index = Math.floorMod(localConnections.getAndIncrement(), localLoops.size());
    return localLoops.get(index).register(channel);
  }

  private static boolean isLocalClient(Channel channel) {
    return channel.parent() != null
        && (Transports.isDomain(channel)
            || Addresses.isLocal(channel.remoteAddress(), channel.localAddress()));
  }
}
