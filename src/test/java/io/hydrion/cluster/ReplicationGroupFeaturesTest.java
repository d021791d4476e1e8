package io.hydrion.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.cli.ClusterAdmin;
import io.hydrion.cli.Main;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.client.EventClient;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.TestGroup;
import io.hydrion.testing.TestPorts;
import io.hydrion.testing.TestSocket;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests HTTP, events, the modules and the status tool through each node of a replication group. */
@Integration
@Timeout(120)
class ReplicationGroupFeaturesTest {
  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  @TempDir Path directory;
  private TestGroup group;

  @BeforeEach
  void start() throws IOException {
    group = new TestGroup(directory);
  }

  @AfterEach
  void stop() {
    http.shutdownNow();
    group.close();
  }

  /** Builds an HTTP request from a line that contains the method, the path and an optional body. */
  private static HttpRequest request(Hydrion node, String line) {
    String[] parts = line.split(" ", 3);
    return HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + node.httpPort() + parts[1]))
        .method(parts[0], BodyPublishers.ofString(parts.length > 2 ? parts[2] : ""))
        .build();
  }

  private String send(Hydrion node, String line) throws Exception {
    var response = http.send(request(node, line), BodyHandlers.ofString());
    return response.statusCode() + " " + response.body();
  }

  private Iterator<String> subscribe(Hydrion node, String path) throws Exception {
    return http.send(request(node, "GET " + path), BodyHandlers.ofLines())
        .body()
        .filter(line -> line.startsWith("data:"))
        .iterator();
  }

  @Test
  void everyNode_answersAsAStandaloneServer() throws Exception {
    String requests =
        """
        GET /ready
        POST /multi-exec [["MSET","a",1,"b",2],["RENAME","a","c"],["DBSIZE"]]
        POST /pipeline?store=3 [["SET","a",3],["KEYS","*"],["SCAN",0],["SWAPDB",3,4],["GET","a"]]
        POST /v1/execute {"commands":[{"cmd_type":"SET","key":"x","value":"7"},{"cmd_type":"GET","key":"b"}]}
        PUT /cache/report?ttl=10m total
        GET /cache/report
        DELETE /cache/report
        POST / ["STORE.CREATE","carts","MAXMEMORY","8mb"]
        PUT /cache/cart?store=carts full
        GET /cache/cart?store=carts
        POST /pipeline?store=carts [["INCR","n"],["DBSIZE"],["STORE.LIST"]]
        POST / ["STORE.DROP","carts"]
        POST /pipeline [["TS.CREATE","raw","LABELS","k","v"],["TS.CREATE","sums"],["TS.CREATERULE","raw","sums","AGGREGATION","sum",10]]
        POST /pipeline [["TS.MADD","raw",1,2,"raw",11,3],["TS.GET","sums"],["TS.MRANGE","-","+","FILTER","k=v"],["TS.QUERYINDEX","k=v"]]
        POST /pipeline [["TABLE.CREATE","t","SCHEMA",1,"n","i64"],["TABLE.CREATE","u","SCHEMA",1,"n","i64"]]
        POST / ["TABLE.SQL",2,"t","u","select count(*) from t join u on t.n = u.n"]
        POST /pipeline [["FT.CREATE","i","SCHEMA","n","NUMERIC"],["HSET","h","n",1],["FT.SEARCH","i","*"],["FT._LIST"]]
        POST / ["FUNCTION","LOAD","#!lua name=lib\\nredis.register_function('one', function() return 1 end)"]
        POST /pipeline [["FCALL","one",0],["FCALL_RO","none",0],["FUNCTION","LIST"],["FUNCTION","FLUSH"]]
        POST / ["KEYS.TREE",0,"PREFIX","x"]
        POST / ["FLUSHALL"]
        """;
    try (Hydrion single =
        Hydrion.start(
            KeptServers.config(
                directory, "http-port", "" + TestPorts.free(), "search-timeout", "0"))) {
      for (Hydrion node : group.nodes()) {
        for (String line : requests.lines().toList()) {
          if (node == group.witness && line.contains("store=carts")) {
            assertThat(send(node, line)).startsWith("400").contains("witness");
          } else {
            assertThat(send(node, line))
                .as("node %d: %s", group.nodes().indexOf(node), line)
                .isEqualTo(send(single, line))
                .startsWith("20");
          }
        }
      }
    }
  }

  @Test
  void events_haveTheSamePositionsOnEveryNode_alsoAfterAFailover() throws Exception {
    List<Long> positions = new ArrayList<>();
    List<Iterator<String>> feeds = new ArrayList<>();
    group.first.client().call("EVENT.APPEND", "old", "data");
    for (Hydrion node : group.nodes()) {
      feeds.add(subscribe(node, "/subscribe/all?from=$"));
    }
    for (String scheme : List.of("http", "grpc")) {
      for (Hydrion node : group.nodes()) {
        try (EventClient client =
            EventClient.open(URI.create(scheme + "://127.0.0.1:" + node.httpPort()))) {
          positions.add(
              client
                  .append(
                      "s" + positions.size(),
                      new NewEvent("id", "opened", new byte[1]),
                      EventStore.NO_STREAM)
                  .get()
                  .position());
          assertThat(client.read(Selection.all(positions.getFirst()), 100).get())
              .map(Event::position)
              .isEqualTo(positions);
        }
        feeds.forEach(
            feed -> assertThat(feed.next()).contains("\"position\":" + positions.getLast()));
      }
      if (scheme.equals("http")) {
        group.failOver();
      }
    }
    for (int port : List.of(group.first.port(), group.second.port(), group.proxyPort)) {
      try (TestSocket client = new TestSocket(port)) {
        assertThat((List<?>) client.call("EVENT.READALL", "FROM", "" + positions.get(1)))
            .hasSize(5);
        client.call("EVENT.SUBSCRIBEALL", "FROM", "" + positions.get(2));
        assertThat(client.read()).asString().contains("s2");
        assertThat(client.read()).asString().contains("s3");
      }
    }
  }

  @Test
  void messages_reachHttpSubscribersOnce_whomAWitnessRefuses() throws Exception {
    assertThat(send(group.witness, "GET /subscribe/news")).startsWith("400").contains("witness");
    // Subscribe on both nodes first: a message may reach the replica after PUBLISH has returned.
    List<Iterator<String>> feeds =
        List.of(
            subscribe(group.first, "/subscribe/news"), subscribe(group.second, "/subscribe/news"));
    feeds.forEach(feed -> assertThat(feed.next()).contains("subscribe"));
    // The last message shows that the one before it did not arrive twice.
    for (Hydrion sender : List.of(group.first, group.second, group.witness, group.first)) {
      sender.client().call("PUBLISH", "news", "from" + sender.port());
      feeds.forEach(feed -> assertThat(feed.next()).contains("from" + sender.port()));
    }
  }

  @Test
  void status_showsTheWitness_andNoSlots() throws Exception {
    send(group.first, "PUT /cache/a?store=3 1");
    for (int port : List.of(group.second.port(), group.witness.port(), group.proxyPort)) {
      ByteArrayOutputStream out = new ByteArrayOutputStream();
      assertThat(
              Main.run(
                  new ClusterAdmin(new PrintStream(out, true, UTF_8)),
                  List.of("status", "--port", "" + port)))
          .isZero();
      assertThat(out.toString(UTF_8))
          .containsPattern("primary +ok +1")
          .containsPattern("replica +ok +1")
          .containsPattern("witness +ok")
          .doesNotContain("slot", "moves", "shard");
    }
    assertThat(send(group.witness, "GET /cluster/members"))
        .containsOnlyOnce("\"witness\":true")
        .contains("\"replicationGroup\":true");
  }
}
