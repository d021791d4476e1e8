package io.hydrion.tool;

import io.hydrion.util.io.Network;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.SocketAddress;
import java.net.SocketTimeoutException;
import java.util.function.BooleanSupplier;

/**
 * A connection that stops waiting for a silent server when the thread is interrupted or a failover
 * has replaced the server.
 */
final class WatchedLink implements Network.Link {
  private static final int POLL_MILLIS = 100;
  private static final int CHECK_MILLIS = 2000;

  private final Network.Link link;
  private final BooleanSupplier isReplaced;
  private int timeoutMillis;

  WatchedLink(Network.Link link, int timeoutMillis, BooleanSupplier isReplaced) throws IOException {
    this.link = link;
    this.isReplaced = isReplaced;
    setReadTimeout(timeoutMillis);
  }

  @Override
  public int read(byte[] into, int off, int len) throws IOException {
    for (long waited = POLL_MILLIS;
        !Thread.currentThread().isInterrupted();
        waited += POLL_MILLIS) {
      try {
        return link.read(into, off, len);
      } catch (SocketTimeoutException e) {
        if (timeoutMillis > 0 && waited >= timeoutMillis) {
          throw e;
        } else if (waited % CHECK_MILLIS == 0 && isReplaced.getAsBoolean()) {
          throw new IOException("it does not answer, and has been replaced", e);
        }
      }
    }
    throw new InterruptedIOException("interrupted");
  }

  @Override
  public void setReadTimeout(int millis) throws IOException {
    timeoutMillis = millis;
    link.setReadTimeout(millis == 0 ? POLL_MILLIS : Math.min(millis, POLL_MILLIS));
  }

  @Override
  public void write(byte[] a, int off, int len) throws IOException {
    link.write(a, off, len);
  }

  @Override
  public boolean isEncrypted() {
    return link.isEncrypted();
  }

  @Override
  public SocketAddress localAddress() {
    return link.localAddress();
  }

  @Override
  public SocketAddress remoteAddress() {
    return link.remoteAddress();
  }

  @Override
  public void close() {
    link.close();
  }
}
