package io.hydrion.cluster;

import static io.hydrion.cluster.KeptFormats.show;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.config.Config;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.RespReader;
import io.hydrion.security.acl.NodeLogin;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** Records what real nodes say to each other, and compares it with the cluster version. */
class NodeConversationsTest extends TwoNodes {
  private static final int HEADER = 9;

  // Kinds of MigrationMessage, and operations of StreamRouter.
  private static final int COMMANDS = 2;
  private static final int TAKE = 4;
  private static final int LEARN = 7;
  private static final int EVENTS = 8;
  private static final int STREAM = 9;
  private static final int RUNNING = 14;
  private static final int APPEND = 1;
  private static final int READ_ALL = 3;

  private final List<ServerSocket> taps = new ArrayList<>();
  private final List<ByteArrayOutputStream> connections = new CopyOnWriteArrayList<>();
  private final Set<String> questions = new ConcurrentSkipListSet<>();

  /** Other nodes reach this one's RESP port through a tap. */
  @Override
  Config.Builder configure(Config.Builder config) {
    int port = TestPorts.free();
    try {
      ServerSocket tap = new ServerSocket(0, 0, InetAddress.getByName("127.0.0.1"));
      taps.add(tap);
      Thread.startVirtualThread(() -> relay(tap, port));
      return config
          .port(port)
          .httpPort(0)
          .set("cluster-announce-port", "" + tap.getLocalPort())
          .set("repl-diskless-sync-delay", "0");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  MetadataQuorum quorum() {
    return (MetadataQuorum)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {MetadataQuorum.class},
            (_, method, arguments) -> {
              Object result = method.invoke(authority, arguments);
              return method.getName().equals("ask")
                  ? ((CompletableFuture<?>) result)
                      .thenApply(answer -> note((byte[]) arguments[1], (byte[]) answer))
                  : result;
            });
  }

  @AfterEach
  void closeTaps() throws IOException {
    for (ServerSocket tap : taps) {
      tap.close();
    }
  }

  @Test
  void proxyAndReplica_sendWhatTheClusterVersionSays() throws IOException {
    Hydrion replica = join();
    call(replica, "CLUSTER REPLICATE " + id(first));
    awaitReply(replica, "INFO replication", "master_link_status:up");
    call(first, "ACL SETUSER app on nopass ~a* +@string");
    try (Jedis client = connect(first)) {
      assertThat(call(client, "DBSIZE")).isEqualTo("0");
      assertThat(call(client, "TS.QUERYINDEX a=b")).isEqualTo("[]");
      assertThat(call(client, "INFO.SLOW PAUSES")).isEqualTo("# Pauses\nnone\n");
      call(client, "AUTH app x");
      assertThat(call(client, "SET a 1")).isEqualTo("OK");
    }

    Set<String> lines = commands();
    NodeLogin login = new NodeLogin(TestServers.settings(first), "host:1", "nonce", "challenge");
    lines.add(
        "proof " + login.proof() + ", confirmation " + login.confirm(Bytes.of(login.proof())));
    KeptFormats.check("resp", lines);
  }

  @Test
  void eventsAndMigrations_sendWhatTheClusterVersionSays() throws Exception {
    try (HttpClient http = HttpClient.newHttpClient()) {
      send(http, "POST", "/streams/a", "{\"eventId\":\"one\"}");
      send(http, "GET", "/streams/a", "");
      send(http, "GET", "/all?cluster=true&backward=true", "");
      send(http, "GET", "/streams/a/snapshot", "");
    }
    call(first, "EVENT.READALL CLUSTER");
    call(first, "EVENT.READALL CLUSTER FROM $");
    call(first, "EVENT.SCAN 0");
    call(second, "SET a 1");
    startMove("a", second, first);
    await().atMost(AWAIT_TIMEOUT).until(() -> hasAsked(TAKE) && hasAsked(LEARN));

    KeptFormats.check("requests", questions);
  }

  private void send(HttpClient http, String method, String path, String body) throws Exception {
    http.send(
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + first.httpPort() + path))
            .version(HttpClient.Version.HTTP_1_1)
            .method(method, HttpRequest.BodyPublishers.ofString(body))
            .build(),
        HttpResponse.BodyHandlers.discarding());
  }

  private boolean hasAsked(int kind) {
    return questions.stream().anyMatch(question -> question.startsWith(kind + " "));
  }

  /** Leaves out what varies: messages on timers, IDs, the times of events, and checkpoints. */
  private byte[] note(byte[] question, byte[] answer) {
    int kind = question[0];
    byte[] body = Arrays.copyOfRange(question, HEADER, question.length);
    if (kind == RUNNING || (kind == COMMANDS && body.length == 0)) {
      return answer;
    }
    if (kind == STREAM && body[0] == READ_ALL) {
      Arrays.fill(body, body.length - Long.BYTES, body.length, (byte) '?'); // a hash of the IDs
    }
    boolean hasEvents = kind == EVENTS || (kind == STREAM && body[0] == APPEND);
    String line =
        "%s %s: %s bytes"
            .formatted(kind, hasEvents ? body.length + " bytes" : show(body), answer.length);
    questions.add(
        line.replaceFirst("[0-9a-f]{40}", "<id>")
            .replaceFirst("(?:\\\\00){100,}+", "<zeros>")
            .replaceFirst("AQ[\\w-]*: \\d+ bytes", "<checkpoint>"));
    return answer;
  }

  /** The commands that the taps have seen, without their IDs, nonces and numbers. */
  private Set<String> commands() {
    Set<String> commands = new TreeSet<>();
    for (ByteArrayOutputStream connection : connections) {
      // Empty lines only keep a connection alive.
      String rest = Bytes.string(connection.toByteArray()).stripLeading();
      for (int end;
          !rest.isEmpty() && (end = Replies.end(Bytes.of(rest), 0, rest.length())) > 0; ) {
        commands.add(
            ((List<?>) new RespReader(Bytes.of(rest), end).next())
                .stream()
                    .map(word -> "'" + Bytes.string((byte[]) word) + "'")
                    .collect(joining(" "))
                    .replace("\n", "\\n")
                    .replaceAll("[0-9a-f]{32,}", "<hex>")
                    .replaceAll("(?<=[':])[0-9]+'", "<n>'"));
        rest = rest.substring(end).stripLeading();
      }
    }
    commands.removeIf(command -> command.startsWith("'REPLCONF' 'ACK'")); // Redis's, on a timer
    return commands;
  }

  private void relay(ServerSocket tap, int port) {
    try {
      while (true) {
        Socket from = tap.accept();
        Socket to = new Socket(tap.getInetAddress(), port);
        ByteArrayOutputStream seen = new ByteArrayOutputStream();
        connections.add(seen);
        Thread.startVirtualThread(() -> copy(from, to, seen));
        Thread.startVirtualThread(() -> copy(to, from, OutputStream.nullOutputStream()));
      }
    } catch (IOException closed) {
      // The test has ended.
    }
  }

  private static void copy(Socket from, Socket to, OutputStream seen) {
    try (from;
        to) {
      InputStream in = from.getInputStream();
      byte[] buffer = new byte[4096];
      for (int n; (n = in.read(buffer)) > 0; ) {
        seen.write(buffer, 0, n);
        to.getOutputStream().write(buffer, 0, n);
      }
    } catch (IOException closed) {
      // One of the nodes has closed the connection.
    }
  }
}
