package io.hydrion.cluster.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.testing.ManualClock;
import io.hydrion.util.Bytes;
import io.netty.channel.embedded.EmbeddedChannel;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class AcceptedLinksTest {
  private static final int MB = 1 << 20;

  @Test
  void tooManyHandshakes_closeTheOldest_butNoNode() {
    AcceptedLinks links = new AcceptedLinks();
    EmbeddedChannel node = new EmbeddedChannel();
    links.accepted(node);
    links.authenticated(node);
    List<EmbeddedChannel> strangers =
        Stream.generate(EmbeddedChannel::new).limit(AcceptedLinks.HANDSHAKES_MAX + 2).toList();
    strangers.forEach(links::accepted);
    assertThat(node.isOpen()).isTrue();
    assertThat(strangers.stream().filter(each -> !each.isOpen()))
        .containsExactlyElementsOf(strangers.subList(0, 2));
  }

  @Test
  void incompleteMessagesAndUnreadAnswers_closeTheirLinks() throws Exception {
    List<Socket> sockets = new ArrayList<>();
    try (ClusterBus bus = new ClusterBus("node", isLocal -> "", null, new ManualClock())) {
      bus.listen(List.of("127.0.0.1"), 0);
      bus.serve(Kind.HELLO, question -> CompletableFuture.completedFuture(new byte[MB]));
      Socket deaf = join(bus, sockets);
      for (int i = 1; i <= 100; i++) {
        send(deaf, ByteBuffer.allocate(13).putInt(9).put((byte) 7).putLong(i));
      }
      await().until(() -> bus.links().isEmpty());
      for (int i = 0; i < 5; i++) {
        send(join(bus, sockets), ByteBuffer.allocate(19 * MB).putInt(20 * MB));
      }
      await().until(() -> bus.links().size() == 3);
    } finally {
      for (Socket socket : sockets) {
        socket.close();
      }
    }
  }

  private static void send(Socket socket, ByteBuffer bytes) throws IOException {
    try {
      socket.getOutputStream().write(bytes.array());
    } catch (SocketException closedByTheBus) {
      socket.close();
    }
  }

  /** Connects to the cluster bus, completes the handshake and exchanges node names. */
  private static Socket join(ClusterBus bus, List<Socket> sockets) throws Exception {
    Socket socket = new Socket(InetAddress.getLoopbackAddress(), bus.port());
    sockets.add(socket);
    byte[] name =
        ByteBuffer.allocate(18).putInt(14).put((byte) 12).putLong(0).put(Bytes.of("x 1 1")).array();
    send(socket, ByteBuffer.wrap(new RawBusLink(socket, "").tagged(name)));
    int answer = 17 + FrameAuthenticator.TAG_BYTES;
    assertThat(socket.getInputStream().readNBytes(answer)).hasSize(answer);
    return socket;
  }
}
