package io.hydrion.server.resp;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.testing.WireClient;
import io.netty.channel.unix.Socket;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

class TransportsTest {
  private static final int SOL_TCP = 6;
  private static final int TCP_KEEPIDLE = 4;

  @Test
  @EnabledOnOs(OS.LINUX)
  void acceptedSockets_haveNoDelayAndTheCurrentKeepalive() throws IOException {
    Config config = Config.builder().port(0).bind("127.0.0.1").line("tcp-keepalive 60").build();
    try (Hydrion server = Hydrion.start(config)) {
      int seconds = 60;
      for (int next : new int[] {20, 0, 500, 0}) {
        try (WireClient client = new WireClient(server.port())) {
          long id = Long.parseLong(client.ask("CLIENT ID").substring(1));
          Socket socket =
              new Socket(
                  TestServers.backend(server).context().sessions().find(id).output().descriptor());
          assertThat(socket.isTcpNoDelay()).isTrue();
          assertThat(socket.isKeepAlive() ? socket.getIntOpt(SOL_TCP, TCP_KEEPIDLE) : 0)
              .isEqualTo(seconds);
          assertThat(client.ask("CONFIG SET tcp-keepalive " + next)).isEqualTo("+OK");
          seconds = next;
        }
      }
    }
  }
}
