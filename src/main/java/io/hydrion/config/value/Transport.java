package io.hydrion.config.value;

/** The socket transport; {@code AUTO} means epoll if available, otherwise NIO. */
public enum Transport {
  AUTO,
  EPOLL,
  NIO
}
