package io.hydrion.cluster.bus;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.cluster.Certificates;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.topology.ClusterVersions;
import io.hydrion.cluster.topology.MetadataQuorum.Link;
import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.security.tls.Tls;
import io.hydrion.testing.Integration;
import io.hydrion.testing.LogLines;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestDns;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.internal.ThreadExecutorMap;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ClusterBusTest {
  private static final long TIMEOUT_MILLIS = 20_000;

  @TempDir private Path directory;
  private final List<ClusterBus> open = new ArrayList<>();
  private final ManualClock clock = new ManualClock();
  private final AtomicInteger answered = new AtomicInteger();

  @AfterEach
  void closeAll() {
    open.forEach(ClusterBus::close);
  }

  private ClusterBus bus(String secret, Tls tls) throws IOException {
    ClusterBus bus = new ClusterBus("node" + open.size(), isLocal -> secret, tls, clock);
    open.add(bus);
    bus.listen(List.of("127.0.0.1"), 0);
    bus.serve(
        Kind.HELLO,
        question -> {
          answered.incrementAndGet();
          return CompletableFuture.completedFuture(("to " + text(question)).getBytes(UTF_8));
        });
    return bus;
  }

  private static String text(byte[] bytes) {
    return new String(bytes, UTF_8);
  }

  private static CompletableFuture<byte[]> ask(
      ClusterBus from, ClusterBus to, Kind kind, String question) {
    return from.ask("127.0.0.1:" + to.port(), kind, question.getBytes(UTF_8), TIMEOUT_MILLIS);
  }

  @Test
  void requests_areAnsweredByPeersWithTheSameSecret() throws Exception {
    ClusterBus a = bus("secret", null);
    ClusterBus b = bus("secret", null);
    List<CompletableFuture<byte[]>> answers = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      answers.add(ask(a, b, Kind.HELLO, "you " + i));
    }
    for (int i = 0; i < 100; i++) {
      assertThat(text(answers.get(i).get())).isEqualTo("to you " + i);
    }
    assertThat(text(ask(b, a, Kind.HELLO, "me").get())).isEqualTo("to me");
  }

  @Test
  void close_whileTheEventLoopRunsATask_freesThePort_andEndsTheConnections() throws Exception {
    ClusterBus a = bus("secret", null);
    ClusterBus b = bus("secret", null);
    int port = b.port();
    CompletableFuture<Void> isRunning = new CompletableFuture<>();
    b.serve(
        Kind.HELLO,
        _ -> {
          EventExecutor loop = ThreadExecutorMap.currentExecutor();
          loop.execute(
              () -> {
                isRunning.complete(null);
                await().until(loop::isShuttingDown);
              });
          return new CompletableFuture<>();
        });
    CompletableFuture<byte[]> answer = ask(a, b, Kind.HELLO, "you");
    isRunning.get();

    b.close();

    a.listen(List.of("127.0.0.1"), port);
    assertThatThrownBy(answer::get).hasCauseInstanceOf(IOException.class);
  }

  @Test
  void whileDnsHangs_otherPeersAreServed_andKnownNamesAreReached() throws Exception {
    ClusterBus a = bus("secret", null);
    ClusterBus b = bus("secret", null);
    try (TestDns dns = new TestDns()) {
      String known = dns.name("known") + ":";
      a.ask(known + b.port(), Kind.HELLO, new byte[0], TIMEOUT_MILLIS).get();

      dns.hang();
      a.sendOneWay(dns.name("unknown") + ":1", Kind.HELLO, new byte[0]);
      dns.awaitHangingLookup();

      assertThat(text(ask(a, b, Kind.HELLO, "you").get())).isEqualTo("to you");
      a.ask(known + bus("secret", null).port(), Kind.HELLO, new byte[0], TIMEOUT_MILLIS).get();
    }
  }

  @Test
  void messagesForOneNode_doNotReachAnotherAtItsAddress() throws Exception {
    ClusterBus a = bus("secret", null);
    String address = "@127.0.0.1:" + bus("secret", null).port();

    assertThatThrownBy(a.ask("node7" + address, Kind.HELLO, new byte[0], TIMEOUT_MILLIS)::get)
        .hasMessageContaining("another node has that address");
    a.ask("node1" + address, Kind.HELLO, new byte[0], TIMEOUT_MILLIS).get();
    assertThat(answered).hasValue(1);
  }

  @Test
  void nodeThatStopsInTheHandshake_isNotSaidToHaveAnotherSecret() throws Exception {
    try (LogLines log = new LogLines(ClusterBus.class.getName());
        ServerSocket stopping = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      CompletableFuture<byte[]> answer =
          bus("secret", null)
              .ask("127.0.0.1:" + stopping.getLocalPort(), Kind.HELLO, new byte[0], TIMEOUT_MILLIS);
      try (Socket socket = stopping.accept()) {
        socket.getOutputStream().write(new byte[32]);
        socket.getInputStream().readNBytes(64);
      }

      assertThatThrownBy(answer::get).hasCauseInstanceOf(IOException.class);
      assertThat(log.lines()).isEmpty();
    }
  }

  /**
   * Simulates an attacker who has relayed a real node's handshake, but cannot authenticate later
   * frames.
   */
  @ParameterizedTest
  @ValueSource(strings = {"untagged", "changed", "repeated"})
  void frameWithoutItsTag_endsTheConnection(String how) throws Exception {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), bus("secret", null).port())) {
      byte[] frame = ByteBuffer.allocate(44).putInt(40).put((byte) Kind.HELLO.id).array();
      RawBusLink link = new RawBusLink(socket, "secret");
      byte[] first = link.tagged(frame);
      socket.getOutputStream().write(first);
      await().until(() -> answered.get() == 1);

      byte[] changed = link.tagged(frame);
      changed[20] ^= 1;
      socket
          .getOutputStream()
          .write(how.equals("untagged") ? frame : how.equals("changed") ? changed : first);

      socket.setSoTimeout((int) TIMEOUT_MILLIS);
      socket.getInputStream().readAllBytes();
      assertThat(answered).hasValue(1);
    }
  }

  @Test
  void nodes_talkOnlyWithACommonVersion() throws Exception {
    ClusterBus old = bus("", null);
    ClusterBus next = bus("", null);
    ClusterBus newest = bus("", null);
    old.setVersions(new ClusterVersions(1, 1));
    next.setVersions(new ClusterVersions(1, 2));
    newest.setVersions(new ClusterVersions(2, 3));

    assertThatThrownBy(ask(old, newest, Kind.HELLO, "")::get)
        .hasMessageContaining(
            "needs cluster versions 2 to 3, but this node needs cluster version 1");
    assertThatThrownBy(ask(newest, old, Kind.HELLO, "")::get)
        .hasMessageContaining("needs cluster version 1, but");
    assertThat(text(ask(next, old, Kind.HELLO, "old").get())).isEqualTo("to old");
    assertThat(text(ask(next, newest, Kind.HELLO, "new").get())).isEqualTo("to new");

    assertThat(answered).hasValue(2);
    assertThat(old.refusal()).contains("Upgrade the older one");
    assertThat(next.refusal()).isNull();
  }

  @Test
  void unknownWordsAndMessages_leaveTheConnectionOpen() throws Exception {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), bus("", null).port())) {
      RawBusLink link = new RawBusLink(socket, "");
      byte[] body = "newer 1 7 more".getBytes(UTF_8);
      for (int kind : new int[] {Kind.NAME.id, 99, Kind.HELLO.id}) {
        ByteBuffer frame = ByteBuffer.allocate(13 + body.length).putInt(9 + body.length);
        socket
            .getOutputStream()
            .write(link.tagged(frame.put((byte) kind).putLong(kind).put(body).array()));
      }
      socket.setSoTimeout((int) TIMEOUT_MILLIS);
      DataInputStream in = new DataInputStream(socket.getInputStream());
      for (Kind kind : List.of(Kind.NAME, Kind.FAILURE, Kind.ANSWER)) {
        assertThat(Kind.of(in.readNBytes(in.readInt())[0])).isEqualTo(kind);
      }
    }
  }

  @Test
  void othersSecret_isRefused() throws Exception {
    for (String other : new String[] {"", "Secret", "secret "}) {
      assertThatThrownBy(ask(bus(other, null), bus("secret", null), Kind.HELLO, "you")::get)
          .isInstanceOf(ExecutionException.class)
          .hasCauseInstanceOf(IOException.class);
    }
    assertThat(answered).hasValue(0);
  }

  @Test
  void wrongSecret_isLoggedAtBothEnds_onceAMinute() throws Exception {
    ClusterBus a = bus("one", null);
    ClusterBus b = bus("another", null);
    try (LogLines log = new LogLines(ClusterBus.class.getName())) {
      for (int minute = 1; minute <= 2; minute++) {
        for (int i = 0; i < 5; i++) {
          assertThatThrownBy(ask(a, b, Kind.HELLO, "")::get).hasCauseInstanceOf(IOException.class);
        }
        assertThat(log.lines())
            .filteredOn(line -> line.contains("cluster-secret"))
            .hasSize(2 * minute);
        clock.advanceMillis(60_000);
      }
    }
  }

  @Test
  void links_areListedWhileTheyAreOpen() throws Exception {
    ClusterBus a = bus("secret", null);
    ClusterBus b = bus("secret", null);
    ask(a, b, Kind.HELLO, "").get();

    assertThat(a.links()).containsExactly(new Link("node1", true, clock.millis(), 0));
    assertThat(b.links())
        .singleElement()
        .returns("node0", Link::node)
        .returns(false, Link::isOutgoing);
    a.close();
    await().atMost(Duration.ofMillis(TIMEOUT_MILLIS)).until(() -> b.links().isEmpty());
  }

  @Test
  void bytesWithoutProof_endTheConnection() throws Exception {
    ClusterBus bus = bus("secret", null);
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), bus.port())) {
      socket.setSoTimeout((int) TIMEOUT_MILLIS);
      assertThat(socket.getInputStream().readNBytes(32)).hasSize(32);
      socket.getOutputStream().write(new byte[64]);
      assertThat(socket.getInputStream().readAllBytes()).isEqualTo(new byte[32]);
    }
  }

  @Test
  void unansweredRequest_fails() throws Exception {
    ClusterBus a = bus("secret", null);
    ClusterBus b = bus("secret", null);
    b.serve(Kind.VOTE, question -> CompletableFuture.failedFuture(new IOException("no votes")));

    assertThatThrownBy(ask(a, b, Kind.VOTE, "")::get).hasMessageContaining("no votes");
    assertThatThrownBy(ask(a, b, Kind.REPORT, "")::get).hasMessageContaining("still starting");
    b.close();
    assertThatThrownBy(ask(a, b, Kind.HELLO, "")::get).hasCauseInstanceOf(IOException.class);
  }

  @Test
  void requestToAClosedPort_fails() throws Exception {
    assertThatThrownBy(
            bus("secret", null).ask("127.0.0.1:65536", Kind.HELLO, new byte[0], TIMEOUT_MILLIS)
                ::get)
        .hasCauseInstanceOf(IOException.class);
  }

  @Test
  @Integration
  void tls_needsACertificateOfTheSameAuthority() throws Exception {
    Tls ours = tls("ours");
    Tls others = tls("others");

    assertThat(text(ask(bus("s", ours), bus("s", ours), Kind.HELLO, "you").get()))
        .isEqualTo("to you");
    assertThatThrownBy(ask(bus("s", others), bus("s", ours), Kind.HELLO, "you")::get)
        .hasCauseInstanceOf(IOException.class);
    assertThatThrownBy(ask(bus("s", null), bus("s", ours), Kind.HELLO, "you")::get)
        .hasCauseInstanceOf(IOException.class);
  }

  /** Creates a TLS configuration with a self-signed certificate. */
  private Tls tls(String name) throws Exception {
    Config.Builder config = Config.builder();
    new Certificates(directory).directives(name).forEach(config::set);
    Tls tls = new Tls(new Settings(config.build()), clock);
    tls.start();
    return tls;
  }
}
