package io.hydrion.util.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.hydrion.testing.ManualClock;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

class WriteTimeoutTest {
  private static final int HOUR_MILLIS = 3_600_000;

  @Test
  void eachWrite_hasTheWholeTimeout_andAnIdleConnectionStays() throws IOException {
    ManualClock clock = new ManualClock();
    AtomicBoolean isAborted = new AtomicBoolean();
    WriteTimeout timeout = new WriteTimeout(clock, HOUR_MILLIS, () -> isAborted.set(true));
    timeout.beginWrite();
    timeout.endWrite();
    clock.advanceMillis(HOUR_MILLIS);
    timeout.check();
    timeout.beginWrite();
    clock.advanceMillis(HOUR_MILLIS - 1);
    timeout.endWrite();
    timeout.beginWrite();
    clock.advanceMillis(1);
    timeout.check();
    assertThat(isAborted).isFalse();

    clock.advanceMillis(HOUR_MILLIS - 1);
    timeout.check();
    assertThat(isAborted).isTrue();
    assertThatIOException().isThrownBy(timeout::endWrite).withMessage("timeout");
  }

  @Test
  void writeToAPeerThatDoesNotRead_fails() throws IOException {
    try (ServerSocket peer = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        Network.Link link =
            new SocketNetwork()
                .connect(peer.getInetAddress().getHostAddress(), peer.getLocalPort(), 300)) {
      byte[] bytes = new byte[1 << 20];
      assertThatIOException()
          .isThrownBy(
              () -> {
                for (int i = 0; i < 1000; i++) {
                  link.write(bytes, 0, bytes.length);
                }
              });
    }
  }
}
