package io.hydrion.server.vertx;

import io.netty.channel.Channel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.epoll.Native;
import java.lang.reflect.Method;

/**
 * Keeps a half-closed connection writable. Netty 4.2.18 removes a socket from its epoll set when it
 * waits for no event, as after the end of the input. It then fails to add the socket again once a
 * write has to wait, which cuts a large response off. Any flag prevents the removal, and that for
 * edge triggering causes no events of its own.
 */
public final class HalfClosedEpoll {
  private HalfClosedEpoll() {}

  /** Call this on the channel's event loop, when its input has ended. */
  public static void keepRegistered(Channel channel) {
    if (channel instanceof EpollSocketChannel && channel.isActive()) {
      try {
        Class<?> base = EpollSocketChannel.class.getSuperclass().getSuperclass();
        Method setFlag = base.getDeclaredMethod("setFlag", int.class);
        setFlag.setAccessible(true);
        setFlag.invoke(channel, Native.EPOLLET);
      } catch (ReflectiveOperationException e) {
        throw new IllegalStateException(e);
      }
    }
  }
}
