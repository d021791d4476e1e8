package io.hydrion.server.resp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.execution.session.ClientOutput;
import io.hydrion.execution.session.Session;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RawSocket;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/** A large message is in memory once, however many subscribers have yet to read it. */
class FanOutTest {
  private static final int WAIT_MILLIS = 60_000;

  /** A 12 MB message, which exceeds the socket buffers. Its content does not repeat. */
  private final String large =
      IntStream.range(10_000_000, 11_500_000)
          .mapToObj(Integer::toString)
          .collect(Collectors.joining());

  private final List<Socket> subscribers = new ArrayList<>();
  private Hydrion server;
  private Jedis publisher;

  @BeforeEach
  void start(@TempDir Path directory) {
    server = Hydrion.start(Config.builder().port(0).dir(directory).set("io-threads", "2").build());
    publisher = new Jedis("127.0.0.1", server.port(), WAIT_MILLIS);
  }

  @AfterEach
  void stop() throws IOException {
    for (Socket each : subscribers) {
      each.close();
    }
    publisher.close();
    server.close();
  }

  private void subscribe(int count) throws IOException {
    for (int i = 0; i < count; i++) {
      Socket socket = new Socket("127.0.0.1", server.port());
      subscribers.add(socket);
      socket.setSoTimeout(WAIT_MILLIS);
      socket.getOutputStream().write(RawSocket.encode("SUBSCRIBE", "c"));
      expect(socket, Bytes.of("*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n"));
    }
  }

  private static void expect(Socket from, byte[] bytes) throws IOException {
    assertThat(Arrays.mismatch(from.getInputStream().readNBytes(bytes.length), bytes)).isNegative();
  }

  private static byte[] message(String text) {
    return RawSocket.encode("message", "c", text);
  }

  private void awaitSubscribers(long count) {
    await()
        .atMost(Duration.ofMillis(WAIT_MILLIS))
        .until(() -> publisher.pubsubNumSub("c").get("c") == count);
  }

  @Test
  @Integration
  void manySubscribers_areChargedOnce() throws IOException {
    publisher.configSet("maxmemory-clients", "100mb");
    subscribe(30);
    publisher.publish("c", large);
    publisher.publish("c", "next");
    byte[] expected = message(large);
    for (Socket each : subscribers) {
      expect(each, expected);
      expect(each, message("next"));
    }
  }

  @Test
  void replyOrLongQueue_neverSplitsAMessage() throws IOException {
    subscribe(3);
    publisher.publish("c", large);
    Socket asking = subscribers.getFirst();
    asking.getOutputStream().write(RawSocket.encode("PING"));
    expect(asking, message(large));
    expect(asking, RawSocket.encode("pong", ""));
    for (int i = 0; i < 1000; i++) {
      publisher.publish("c", "m" + i);
    }
    expect(subscribers.get(1), message(large));
    for (int i = 0; i < 1000; i++) {
      expect(subscribers.get(1), message("m" + i));
    }
  }

  @Test
  void shardChannelThatMoves_deliversWhatWasPublishedBefore() throws IOException {
    try (RawSocket one = new RawSocket(server.port());
        RawSocket other = new RawSocket(server.port())) {
      one.call("SSUBSCRIBE", "c");
      other.call("SSUBSCRIBE", "c");
      server.client().call("SPUBLISH", "c", large);
      server.client().call("SPUBLISH", "c", "next");
      TestServers.backend(server).context().pubSub().unsubscribeShardChannel(Bytes.of("c"));
      assertThat(one.reply(WAIT_MILLIS)).hasSizeGreaterThan(large.length());
      assertThat(one.reply(WAIT_MILLIS)).endsWith("next\r\n");
      assertThat(one.reply(WAIT_MILLIS)).contains("sunsubscribe");
    }
  }

  @Test
  void publisher_waitsForABusyLoop_notForItsSockets() throws IOException {
    subscribe(4);
    CompletableFuture<Void> isFree = new CompletableFuture<>();
    try (RawSocket socket = new RawSocket(server.port())) {
      socket.call("CLIENT", "SETNAME", "fast");
      ClientOutput own = outputOf(each -> each.labels().name().equals("fast"));
      ClientOutput busy =
          outputOf(
              each ->
                  each.subscriptions().isSubscribed()
                      && each.output().ioThread() != own.ioThread());
      busy.execute(isFree::join);
      socket.send("PUBLISH", "c", large);
      await()
          .atMost(Duration.ofMillis(WAIT_MILLIS))
          .until(() -> busy.pendingBytes() > large.length());
      for (int round = 0; round < 3; round++) {
        CompletableFuture.runAsync(() -> {}, own::execute).join();
      }
      assertThat(socket.reply(0)).isNull();
      isFree.complete(null);
      assertThat(socket.reply(WAIT_MILLIS)).isEqualTo(":4\r\n");
    } finally {
      isFree.complete(null);
    }
  }

  private ClientOutput outputOf(Predicate<Session> wanted) {
    return TestServers.backend(server).context().sessions().all().stream()
        .filter(wanted)
        .findAny()
        .orElseThrow()
        .output();
  }

  @Test
  void outputLimit_countsWholeMessages() throws IOException {
    subscribe(4);
    for (int i = 0; i < 5; i++) {
      publisher.publish("c", large);
    }
    awaitSubscribers(0);
  }

  @Test
  void lastSubscriber_isChargedInFull() throws IOException {
    subscribe(30);
    publisher.publish("c", large);
    for (Socket each : subscribers.subList(1, 30)) {
      each.close();
    }
    awaitSubscribers(1);
    publisher.clientNoEvictOn();
    publisher.configSet("maxmemory-clients", "4mb");
    awaitSubscribers(0);
  }
}
