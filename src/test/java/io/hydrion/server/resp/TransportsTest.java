package io.hydrion.server.resp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestPorts;
import io.hydrion.testing.WireClient;
import io.hydrion.util.Bytes;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.channel.unix.Socket;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.List;
import jdk.net.ExtendedSocketOptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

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

  @ParameterizedTest
  @Integration
  @EnabledOnOs(OS.LINUX)
  @CsvSource({
    "auto, 0.0.0.0, true, false",
    "nio, *, true, false",
    "auto, ::, false, true",
    "nio, ::*, false, true",
    "auto, 0.0.0.0 ::, true, true",
    "nio, -::* *, true, true",
    "auto, * ::1, true, true",
    "nio, * ::1, true, true",
    "auto, 127.0.0.1 ::*, true, true",
    "nio, -:: 127.0.0.1, true, true",
    "nio, 127.0.0.2 ::*, false, true"
  })
  void wildcardAddress_standsForItsOwnFamily_onEveryPort(
      String transport, String bind, boolean hasIpv4, boolean hasIpv6, @TempDir Path directory)
      throws IOException {
    assumeTrue(NetworkInterface.getByInetAddress(InetAddress.getByName("::1")) != null);
    Config config =
        Config.builder()
            .port(TestPorts.free())
            .dir(directory)
            .set("transport", transport)
            .set("bind", bind.split(" "))
            .set("http-bind", bind.split(" "))
            .set("http-port", "" + TestPorts.free())
            .set("cluster-enabled", "yes")
            .set("cluster-port", "" + TestPorts.free())
            .build();
    try (Hydrion server = Hydrion.start(config)) {
      for (int port : List.of(server.port(), server.httpPort(), server.clusterPort())) {
        assertThat(List.of(answers("127.0.0.1", port), answers("::1", port)))
            .as("port %d", port)
            .containsExactly(hasIpv4, hasIpv6);
      }
    }
  }

  /** Whether the port sends anything: the bus speaks first, and the others answer a request. */
  private static boolean answers(String host, int port) {
    try (java.net.Socket socket = new java.net.Socket(host, port)) {
      socket.setSoTimeout(30_000);
      socket.getOutputStream().write(Bytes.of("GET /health HTTP/1.0\r\n\r\n"));
      return socket.getInputStream().read() >= 0;
    } catch (IOException e) {
      return false;
    }
  }

  @Test
  void nio_setsTheTimesOfKeepalive() throws IOException {
    try (SocketChannel socket = SocketChannel.open()) {
      assumeTrue(socket.supportedOptions().contains(ExtendedSocketOptions.TCP_KEEPIDLE));
      Transports.NIO.keepAlive(new NioSocketChannel(socket), 60);

      assertThat(socket.socket().getKeepAlive()).isTrue();
      assertThat(socket.getOption(ExtendedSocketOptions.TCP_KEEPIDLE)).isEqualTo(60);
      assertThat(socket.getOption(ExtendedSocketOptions.TCP_KEEPINTERVAL)).isEqualTo(20);
      assertThat(socket.getOption(ExtendedSocketOptions.TCP_KEEPCOUNT)).isEqualTo(3);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"auto", "nio"})
  void unixSocket_worksWithEachTransport(String transport, @TempDir Path directory)
      throws IOException {
    Path path = directory.resolve("s");
    Config config = Config.builder().port(0).set("transport", transport).unixsocket(path).build();
    try (Hydrion server = Hydrion.start(config);
        SocketChannel client = SocketChannel.open(UnixDomainSocketAddress.of(path))) {
      client.write(ByteBuffer.wrap(Bytes.of("CLIENT INFO\r\nQUIT\r\n")));

      String replies = Bytes.string(Channels.newInputStream(client).readAllBytes());
      assertThat(replies).contains(" laddr=" + path + ":0 ", " flags=U ").endsWith("+OK\r\n");
    }
    assertThat(directory).isEmptyDirectory();
  }
}
