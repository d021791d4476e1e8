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
import java.util.function.UnaryOperator;

/**
 * The event loops of the RESP port, which take new connections round-robin. Thread-safe.
 *
 * <p>Clients on this machine need cores too, so they can be kept to the first few loops. With more
 * busy threads than cores, a reply would wait for a time slice of the scheduler.
 */
final class EventLoops extends ClosingEventLoopGroup {
  /*
   * With three busy threads on two cores, the p99 was four times Valkey's. Polling for 30 µs before
   * a loop sleeps gains nothing: 0.94 of Valkey's throughput against 0.92.
   */

  private final List<EventLoop> localLoops = new ArrayList<>();
  private final AtomicInteger localConnections = new AtomicInteger();
  private final UnaryOperator<EventLoop> substitute;

  /**
   * @param localThreads how many of the threads serve clients on this machine
   * @param substitute returns the loop that takes a new connection in place of the one whose turn
   *     it is
   */
  EventLoops(
      int threads,
      int localThreads,
      String name,
      IoHandlerFactory handlers,
      UnaryOperator<EventLoop> substitute) {
    super(threads, NonBlockingThreads.factory(new DefaultThreadFactory(name)), handlers);
    this.substitute = substitute;
    forEach(
        loop -> {
          if (localLoops.size() < localThreads) {
            localLoops.add((EventLoop) loop);
          }
        });
  }

  @Override
  public ChannelFuture register(Channel channel) {
    EventLoop loop =
        isLocalClient(channel)
            ? localLoops.get(Math.floorMod(localConnections.getAndIncrement(), localLoops.size()))
            : next();
    return substitute.apply(loop).register(channel);
  }

  private static boolean isLocalClient(Channel channel) {
    return channel.parent() != null
        && (Transports.isDomain(channel)
            || Addresses.isLocal(channel.remoteAddress(), channel.localAddress()));
  }
}
