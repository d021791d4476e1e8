package io.hydrion.server.resp;

import io.netty.buffer.ByteBuf;
import io.netty.channel.IoEvent;
import io.netty.channel.IoRegistration;
import io.netty.channel.epoll.EpollIoEvent;
import io.netty.channel.epoll.EpollIoHandle;
import io.netty.channel.epoll.EpollIoOps;
import io.netty.channel.unix.Socket;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Receives the events of an epoll channel, and reads short requests for its {@link Connection}
 * without going through the channel. That saves a cache miss for each of a dozen objects.
 * Everything else, such as large arguments and the end of the input, is left to the channel.
 * Confined to the event loop.
 */
@SuppressWarnings("try") // close() declares what Netty's interface does
final class DirectSocket implements EpollIoHandle {
  private final EpollIoHandle channel;
  private final Socket socket;
  private final LoopContext loop;
  private @Nullable Connection reader;

  DirectSocket(EpollIoHandle channel, LoopContext loop) {
    this.channel = channel;
    this.loop = loop;
    socket = (Socket) channel.fd();
  }

  /** Sets the connection that gets the input. With null, the channel does all reading. */
  void setReader(@Nullable Connection connection) {
    reader = connection;
  }

  @Override
  public void handle(IoRegistration registration, IoEvent event) {
    if (!loop.mayServe()) {
      return;
    }
    Connection connection = reader;
    // The descriptor of a closed socket may already belong to another client.
    boolean isReadable = ((EpollIoEvent) event).ops().equals(EpollIoOps.EPOLLIN) && socket.isOpen();
    if (connection == null || !isReadable || !connection.expectsShortRead() || !read(connection)) {
      channel.handle(registration, event);
    }
  }

  /** Reads once; epoll reports the socket again if more is left. Returns false without input. */
  private boolean read(Connection connection) {
    try {
      ByteBuf input = loop.buffers.receive(socket);
      if (!input.isReadable()) {
        return false;
      }
      connection.receive(input);
      loop.sendIfManyWait();
    } catch (IOException | RuntimeException | Error e) {
      connection.fail(e);
    }
    return true;
  }

  @Override
  public Socket fd() {
    return socket;
  }

  @Override
  public void registered() {
    loop.sockets.put(socket.intValue(), this);
    channel.registered();
  }

  @Override
  public void unregistered() {
    loop.sockets.remove(socket.intValue());
    channel.unregistered();
  }

  @Override
  public void close() throws Exception {
    channel.close();
  }
}
