package io.hydrion.cli.backup;

import io.hydrion.util.io.Network;
import java.io.IOException;
import java.net.SocketAddress;
import java.net.SocketTimeoutException;
import java.util.function.BooleanSupplier;

/** A connection that asks, while its server is silent, whether there is a point in waiting. */
final class WatchedLink implements Network.Link {
  private static final int CHECK_MILLIS = 2000;

  private final Network.Link link;
  private final BooleanSupplier isReplaced;
  private int timeoutMillis;

  WatchedLink(Network.Link link, int timeoutMillis, BooleanSupplier isReplaced) throws IOException {
    this.link = link;
    this.timeoutMillis = timeoutMillis;
    this.isReplaced = isReplaced;
    link.setReadTimeout(CHECK_MILLIS);
  }

  @Override
  public int read(byte[] into, int off, int len) throws IOException {
    for (int waited = CHECK_MILLIS; ; waited += CHECK_MILLIS) {
      try {
        return link.read(into, off, len);
      } catch (SocketTimeoutException e) {
        if (waited >= timeoutMillis) {
          throw e;
        } else if (isReplaced.getAsBoolean()) {
          throw new IOException("it does not answer, and has been replaced", e);
        }
      }
    }
  }

  @Override
  public void setReadTimeout(int millis) {
    timeoutMillis = millis;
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
