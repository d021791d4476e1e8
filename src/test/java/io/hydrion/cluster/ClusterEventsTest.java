package io.hydrion.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.client.EventClient;
import io.hydrion.testing.DataFiles;
import io.hydrion.testing.EventFiles;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RawSocket;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/**
 * Tests that an event stream is stored on the node that owns its slot, and can be accessed through
 * any node.
 */
class ClusterEventsTest extends TwoNodes {
  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private static final Pattern VERSION = Pattern.compile("\"version\":(\\d+)");

  @Override
  Config.Builder configure(Config.Builder config) {
    return config.httpPort(0).set("events-durability", "everysec");
  }

  private static HttpRequest.Builder request(Hydrion node, String path) {
    return HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + node.httpPort() + path));
  }

  private static String send(HttpRequest.Builder request) {
    return HTTP.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString()).join().body();
  }

  private static String append(Hydrion node, String stream, int version) {
    String json =
        "{\"eventId\":\"%s%d\",\"expectedVersion\":%d}".formatted(stream, version, version);
    return send(
        request(node, "/streams/" + stream).POST(HttpRequest.BodyPublishers.ofString(json)));
  }

  private static String eventId(String line) {
    return line.replaceAll(".*\"eventId\":\"(\\w*)\".*", "$1");
  }

  private static List<String> read(Hydrion node, String path) {
    return send(request(node, path)).lines().map(ClusterEventsTest::eventId).toList();
  }

  private static void move(String key, Hydrion from, Hydrion to) {
    startMove(key, from, to);
    await().atMost(AWAIT_TIMEOUT).until(() -> call(from, "CLUSTER MOVES").contains("moves_done:1"));
  }

  @Test
  @Integration
  void largeEventsAndSnapshots_areReadThroughAnyNode() {
    String data = "x".repeat(3 << 20);
    for (Hydrion node : List.of(first, second)) {
      String stream = node == first ? "a" : "b";
      String json = "{\"eventId\":\"%s\",\"data\":\"%s\"}".formatted(stream, data);
      String snapshot = "{\"version\":0,\"data\":\"%s\"}".formatted(data);
      send(request(node, "/streams/" + stream).POST(HttpRequest.BodyPublishers.ofString(json)));
      send(
          request(node, "/streams/" + stream + "/snapshot")
              .PUT(HttpRequest.BodyPublishers.ofString(snapshot)));
    }
    for (Hydrion node : List.of(first, second)) {
      assertThat(read(node, "/streams/a")).containsExactly("a");
      assertThat(read(node, "/all")).containsExactlyInAnyOrder("a", "b");
      assertThat(send(request(node, "/streams/a/snapshot")).length()).isGreaterThan(data.length());
    }
  }

  @Test
  void severalEventsWithMetadata_areAppendedThroughAnyNode() {
    for (Hydrion node : List.of(first, second)) {
      String json =
          "{\"events\":[{\"eventId\":\"%1$s-1\"},{\"eventId\":\"%1$s-2\",\"metadata\":\"m\"}]}"
              .formatted(node == first ? "x" : "y");
      send(request(node, "/streams/a").POST(HttpRequest.BodyPublishers.ofString(json)));
    }
    for (Hydrion node : List.of(first, second)) {
      assertThat(send(request(node, "/streams/a"))).containsSubsequence("x-1", "x-2", "y-1", "y-2");
      assertThat(send(request(node, "/streams/a?from=3"))).contains("\"metadata\":\"m\"");
    }
  }

  @Test
  void anyNode_servesAllStreams_andMergesThem() {
    append(first, "a", 0);
    append(second, "a", 1);
    append(first, "a", 2);
    append(second, "b", 0);

    assertThat(append(first, "a", 7)).contains("\"currentVersion\":3");
    assertThat(read(first, "/streams/a?from=1")).containsExactly("a1", "a2");
    assertThat(read(first, "/all"))
        .isEqualTo(read(second, "/all"))
        .containsExactlyInAnyOrder("a0", "b0", "a1", "a2")
        .endsWith("a1", "a2");
    assertThat(read(first, "/all?count=1")).containsExactlyInAnyOrder("a0", "b0");
    assertThat(read(first, "/all?from=1&count=1")).containsExactly("a1");
  }

  private static CompletableFuture<String> blocked(
      Hydrion owner, int clients, Supplier<String> read) {
    CompletableFuture<String> reply =
        CompletableFuture.supplyAsync(read, Thread::startVirtualThread);
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(
            () -> {
              try (Jedis client = direct(owner)) {
                return call(client, "INFO clients").contains("blocked_clients:" + clients);
              }
            });
    return reply.orTimeout(AWAIT_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
  }

  @Test
  @Integration
  void blockedRead_followsItsSlot() {
    append(first, "b", 0);
    String read = "EVENT.READ b FROM $ BLOCK 0";
    try (Jedis client = direct(first)) {
      var redirected = blocked(first, 1, () -> call(client, read));
      var local = blocked(first, 2, () -> call(first, read));
      var forwarded =
          blocked(first, 3, () -> send(request(second, "/poll/streams/b?from=1&blockMillis=0")));
      move("b", first, second);
      append(second, "b", 1);
      assertThat(redirected.join()).contains("MOVED");
      assertThat(List.of(local.join(), forwarded.join()))
          .allSatisfy(reply -> assertThat(reply).contains("b1").doesNotContain("b0"));
    }
  }

  @Test
  @Integration
  void allShards_areFollowedAndListed() {
    assertThat(call(first, "EVENT.READALL BLOCK 0")).contains("CLUSTER option");
    append(first, "b", 0);
    String poll = "/poll/all?cluster=true&blockMillis=0&from=";
    var reply = blocked(first, 1, () -> send(request(first, poll + "$")));
    append(second, "a", 0);
    assertThat(reply.join()).contains("\"a0\"").doesNotContain("\"b0\"");
    append(first, "b", 1);
    assertThat(send(request(second, poll + new JsonObject(reply.join()).getString("checkpoint"))))
        .contains("\"b1\"")
        .doesNotContain("\"a0\"");
    try (Stream<String> lines =
        HTTP.sendAsync(
                request(first, "/subscribe/all?cluster=true&withCaughtUp=true").build(),
                HttpResponse.BodyHandlers.ofLines())
            .join()
            .body()) {
      assertThat(
              lines.takeWhile(line -> !line.contains("caughtup")).map(ClusterEventsTest::eventId))
          .contains("a0", "b0", "b1");
    }

    JsonObject page = new JsonObject(send(request(first, "/streams?count=1")));
    move("b", first, second);
    JsonObject rest =
        new JsonObject(send(request(second, "/streams?cursor=" + page.getString("cursor"))));
    assertThat(rest.getString("cursor")).isEqualTo("0");
    assertThat(page.getJsonArray("streams").addAll(rest.getJsonArray("streams")))
        .containsOnly("a", "b");
  }

  @Test
  void stream_movesThereAndBack_withItsIdsDeletionsAndSnapshot() {
    append(first, "a", 0);
    append(first, "b", 0);
    call(first, "EVENT.APPEND {b}gone x");
    call(first, "EVENT.DELETE {b}gone");
    call(first, "EVENT.SNAPSHOT SAVE b 0 old");

    move("b", first, second);
    assertThat(append(second, "b", 0)).as("a duplicate").contains("\"version\":0");
    assertThat(call(second, "EVENT.SNAPSHOT LOAD b")).contains("old");
    append(first, "b", 1);
    call(second, "EVENT.SNAPSHOT SAVE b 1 new");
    assertThat(read(first, "/all")).containsExactly("a0", "b0", "b1");

    move("b", second, first);
    assertThat(read(second, "/all")).containsExactlyInAnyOrder("a0", "b0", "b1");
    assertThat(send(request(second, "/streams/b/snapshot"))).contains("\"version\":1");
    assertThat(call(first, "EVENT.INFO {b}gone")).contains("events, 0", "next-version, 1");
  }

  @Test
  @Timeout(120)
  void writerAndSubscriber_missNothingWhileTheStreamMoves() throws Exception {
    try (Stream<String> lines =
            HTTP.send(
                    request(first, "/subscribe/streams/b").build(),
                    HttpResponse.BodyHandlers.ofLines())
                .body();
        Jedis client = connect(first)) {
      CompletableFuture<Void> moves =
          CompletableFuture.runAsync(
              () -> {
                move("b", first, second);
                move("b", second, first);
              },
              Thread::startVirtualThread);
      List<String> ids = new ArrayList<>();
      for (int i = 0; !moves.isDone(); i += 2) {
        assertThat(append(second, "b", i)).contains("\"version\":" + i);
        assertThat(call(client, "EVENT.APPEND b x")).endsWith(", " + (i + 1) + "]");
        ids.addAll(List.of("b" + i, ""));
      }
      moves.join();

      assertThat(
              lines
                  .filter(line -> line.startsWith("data:"))
                  .limit(ids.size())
                  .map(ClusterEventsTest::eventId)
                  .toList())
          .isEqualTo(ids);
    }
  }

  @Test
  void inSync_holdsForAppendsOverHttp() {
    addSilentReplica(second);
    call(first, "CONFIG SET cluster-acks in-sync");

    assertThat(append(first, "a", 0)).contains("UNCONFIRMED");
  }

  @Test
  void replica_passesAppendsOn_andHasMovedStreamsWhenItTakesOver() throws Exception {
    Hydrion replica = join();
    call(replica, "CLUSTER REPLICATE " + id(second));
    call(first, "CONFIG SET cluster-acks in-sync");
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> call(second, "INFO replication").contains("state=online"));
    assertThat(append(replica, "b", 0)).contains("\"version\":0");
    move("b", first, second);

    assertThat(call(replica, "CLUSTER FAILOVER")).isEqualTo("OK");

    assertThat(read(first, "/streams/b")).containsExactly("b0");
  }

  @Test
  void replicaThatBecomesANewPrimary_dropsItsKeys_andContinuesStreams() throws Exception {
    call(first, "MSET b old {b}gone old");
    call(first, "EVENT.APPEND b x");
    Hydrion spare = join();
    call(first, "CONFIG SET repl-diskless-sync-delay 0");
    call(spare, "CLUSTER REPLICATE " + id(first));
    await().atMost(AWAIT_TIMEOUT).until(() -> call(spare, "ROLE").contains("connected"));
    addSilentReplica(first);
    authority.propose(new TopologyChange.Reassign(id(spare), null)).join();
    await().atMost(AWAIT_TIMEOUT).until(() -> !call(spare, "INFO keyspace").contains("db0"));

    call(first, "SET b new");
    call(first, "DEL {b}gone");
    call(first, "EVENT.APPEND b x");
    String request = "CLUSTER MIGRATESLOTS SLOTSRANGE 0 8191 NODE " + id(spare);
    await().atMost(AWAIT_TIMEOUT).until(() -> call(first, request).contains("do not belong"));
    assertThat(call(spare, "MGET b {b}gone")).isEqualTo("[new, null]");
    assertThat(call(spare, "EVENT.INFO b")).contains("events, 2", "next-version, 2");
  }

  private static List<String> filesWith(Hydrion node, String text) throws IOException {
    String directory = call(node, "CONFIG GET dir").replaceAll("\\[dir, (.*)]", "$1");
    return DataFiles.with(Path.of(directory), text);
  }

  @Test
  void purge_dropsHiddenCopies_alsoOnReplicas_andTheStreamCanComeBack() throws Exception {
    Hydrion replica = join();
    call(first, "CONFIG SET repl-diskless-sync-delay 0");
    call(replica, "CLUSTER REPLICATE " + id(first));
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> call(first, "INFO replication").contains("state=online"));
    call(first, "EVENT.APPEND b moved-event ID first");
    call(first, "EVENT.SNAPSHOT SAVE b 0 moved-snapshot");
    call(first, "EVENT.APPEND {b}deleted moved-and-deleted");
    call(first, "EVENT.APPEND c stays");
    move("b", first, second);
    call(second, "EVENT.DELETE {b}deleted");
    call(second, "EVENT.APPEND b later");
    await().atMost(AWAIT_TIMEOUT).until(() -> !filesWith(replica, "stays").isEmpty());
    assertThat(filesWith(first, "moved-and-deleted")).isNotEmpty();

    assertThat(call(replica, "DISK.PURGE")).contains("purge its primary first");
    for (Hydrion node : List.of(first, replica, second)) {
      assertThat(call(node, "DISK.PURGE")).isEqualTo("OK");
      assertThat(filesWith(node, node == second ? "moved-and-deleted" : "moved-")).isEmpty();
    }
    assertThat(call(first, "EVENT.READ c")).contains("stays");

    move("b", second, first);
    assertThat(call(replica, "CLUSTER FAILOVER")).isEqualTo("OK");
    for (Hydrion node : List.of(replica, first)) {
      assertThat(call(node, "DISK.PURGE")).isEqualTo("OK");
      assertThat(filesWith(node, "moved-event")).isNotEmpty();
    }
    assertThat(call(replica, "EVENT.READ b")).containsOnlyOnce("moved-event").contains("later");
    assertThat(call(replica, "EVENT.READALL")).containsOnlyOnce("moved-event");
    assertThat(call(replica, "EVENT.SNAPSHOT LOAD b")).contains("moved-snapshot");
    assertThat(call(replica, "EVENT.APPEND b x ID first")).endsWith(", 0]");
    assertThat(call(replica, "EVENT.INFO {b}deleted")).contains("events, 0", "next-version, 0");
  }

  @Test
  void purge_erasesTheNameOfADeletedStream_andItsEarlierCopyDoesNotReturn() throws Exception {
    call(first, "EVENT.APPEND {b}customer-17 secret");
    move("b", first, second);
    call(second, "EVENT.DELETE {b}customer-17");

    assertThat(call(second, "DISK.PURGE")).isEqualTo("OK");
    assertThat(filesWith(second, "customer-17")).isEmpty();

    move("b", second, first);
    assertThat(call(first, "EVENT.INFO {b}customer-17")).contains("events, 0");
    assertThat(call(first, "DISK.PURGE")).isEqualTo("OK");
    assertThat(filesWith(first, "customer-17")).isEmpty();
  }

  @Test
  void scavenge_dropsThePrimarysHiddenCopies_andNothingOnAReplica() throws Exception {
    Hydrion replica = join();
    call(first, "CONFIG SET repl-diskless-sync-delay 0");
    call(replica, "CLUSTER REPLICATE " + id(first));
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> call(first, "INFO replication").contains("state=online"));
    call(first, "EVENT.APPEND b moved-event");
    call(first, "EVENT.APPEND c stays");
    move("b", first, second);

    assertThat(call(replica, "EVENT.SCAVENGE")).doesNotContain("ERR");
    assertThat(call(first, "EVENT.SCAVENGE")).doesNotContain("ERR");

    await().atMost(AWAIT_TIMEOUT).until(() -> call(replica, "DISK.PURGE").equals("OK"));
    assertThat(filesWith(replica, "moved-event")).isEmpty();
    assertThat(filesWith(replica, "stays")).isNotEmpty();
    assertThat(call(second, "EVENT.READ b")).contains("moved-event");
  }

  @Test
  void backwardReadsFiltersAndRetention_spanNodes() {
    for (int i = 0; i < 3; i++) {
      append(first, "a", i);
    }
    append(first, "b", 0);
    assertThat(read(first, "/all?backward=true")).hasSize(4).startsWith("a2", "a1");
    assertThat(read(first, "/all?backward=true&from=1&count=1")).containsExactly("a1");
    assertThat(read(first, "/streams/a?backward=true")).containsExactly("a2", "a1", "a0");
    assertThat(read(first, "/all?prefix=b")).containsExactly("b0", "{\"checkpoint\":\"3\"}");
    assertThat(read(first, "/streams/a?type=none")).containsExactly("{\"checkpoint\":\"3\"}");

    send(
        request(first, "/streams/a/retention")
            .PUT(HttpRequest.BodyPublishers.ofString("{\"maxCount\":1}")));
    move("a", second, first);
    append(second, "a", 3);
    assertThat(send(request(second, "/streams/a/retention"))).contains("\"maxCount\":1");
    assertThat(send(request(second, "/streams/a")))
        .containsSubsequence("truncated", "a3")
        .doesNotContain("a2");
  }

  @Test
  @Timeout(120)
  void subscriptionToTheCluster_obeysAcl_andResumesOnAnyNode() throws Exception {
    append(first, "a", 0);
    String checkpoint;
    try (RawSocket client = new RawSocket(first.port())) {
      call(first, "ACL SETUSER alice on nopass +@all ~b");
      client.call("AUTH", "alice", "");
      assertThat(client.call("EVENT.SUBSCRIBEALL", "CLUSTER")).startsWith("-NOPERM");
      assertThat(
              send(
                  request(first, "/subscribe/all?cluster=true")
                      .header("authorization", "Basic YWxpY2U6eA==")))
          .contains("NOPERM");
      call(first, "ACL SETUSER alice allkeys");
      assertThat(client.call("EVENT.SUBSCRIBEALL", "CLUSTER", "FROM", "7"))
          .contains("not a checkpoint");
      client.call("EVENT.SUBSCRIBEALL", "CLUSTER", "FROM", "$", "PREFIX", "a");
      checkpoint = client.reply(60_000).lines().toList().getLast();
      append(first, "a", 1);
      assertThat(client.reply(60_000)).contains("a1");
      call(first, "ACL SETUSER alice resetkeys");
      append(first, "a", 2);
      assertThat(client.rest()).doesNotContain("\na2\r");
    }
    HttpRequest resume =
        request(second, "/subscribe/all?cluster=true").header("last-event-id", checkpoint).build();
    try (Stream<String> lines = HTTP.send(resume, HttpResponse.BodyHandlers.ofLines()).body()) {
      assertThat(
              lines
                  .filter(line -> line.startsWith("id:") || line.contains("eventId"))
                  .limit(3)
                  .map(ClusterEventsTest::eventId))
          .containsExactly("id: " + checkpoint, "a1", "a2");
    }
  }

  @Test
  @Timeout(120)
  void damage_isToldToSubscribers_toFullSyncs_andAmongTheProblems() throws Exception {
    append(first, "a", 0);
    call(second, "EVENT.APPEND a victim");
    EventFiles.damage(
        Path.of(call(second, "CONFIG GET dir").replaceAll("[^/]*(/[^]}]*).*", "$1")), "victim");

    try (RawSocket client = new RawSocket(first.port())) {
      client.call("EVENT.SUBSCRIBEALL", "CLUSTER");
      String message;
      do {
        message = client.reply(60_000);
      } while (!message.contains("\nevent."));
      assertThat(message).contains("event.error", "IOERR", "are damaged");
    }
    assertThat(send(request(first, "/subscribe/streams/a?from=1"))).contains("are damaged");
    assertThat(call(second, "CLUSTER PROBLEMS")).contains("has damaged events", "check-log");
    call(second, "SET a overwritten-value");
    call(second, "SAVE");
    call(second, "SET a new");
    assertThat(filesWith(second, "overwritten-value")).isNotEmpty();
    assertThat(call(second, "DISK.PURGE")).contains("may still be on disk", "are damaged");
    assertThat(filesWith(second, "overwritten-value")).isEmpty();
    try (RawSocket backup = new RawSocket(second.port())) {
      backup.call("REPLCONF", "capa", "events");
      assertThat(backup.call("PSYNC", "?", "-1")).contains("-IOERR", "damaged", "check-log");
    }
  }

  /**
   * Appends to an event stream after reading its current version, since a failover may have lost
   * events.
   */
  private void appendNext(String stream) {
    Matcher last =
        VERSION.matcher(send(request(first, "/streams/" + stream + "?backward=true&count=1")));
    append(first, stream, last.find() ? Integer.parseInt(last.group(1)) + 1 : 0);
  }

  /**
   * A subscriber that records the event IDs of each event stream in version order, and the last
   * checkpoint.
   */
  private static final class Follower implements Flow.Subscriber<Event> {
    final Map<String, List<String>> ids = new ConcurrentHashMap<>();
    final List<Object> faults = new CopyOnWriteArrayList<>();
    final Set<String> repeated = ConcurrentHashMap.newKeySet();
    volatile String checkpoint = "0";

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      subscription.request(Long.MAX_VALUE);
    }

    @Override
    public void onNext(Event event) {
      if (event.isCheckpoint()) {
        checkpoint = event.checkpoint();
        return;
      }
      List<String> known = ids.computeIfAbsent(event.stream(), any -> new CopyOnWriteArrayList<>());
      if (event.version() == known.size()) {
        known.add(event.id());
      } else if (event.version() < known.size()) {
        repeated.add(event.stream());
      } else {
        faults.add("a gap before " + event.id());
      }
    }

    @Override
    public void onError(Throwable thrown) {
      faults.add(thrown);
    }

    @Override
    public void onComplete() {}

    /** Waits until more events have been received from each of the event streams. */
    void awaitMore(List<String> streams) {
      for (String stream : streams) {
        int before = ids.getOrDefault(stream, List.of()).size();
        await()
            .atMost(AWAIT_TIMEOUT)
            .until(() -> ids.getOrDefault(stream, List.of()).size() > before + 5);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  @Timeout(240)
  @Integration
  void subscriptionToTheCluster_missesNothingInAMoveAndAFailover(String scheme) throws Exception {
    Hydrion replica = join();
    call(second, "CONFIG SET repl-diskless-sync-delay 0");
    call(replica, "CLUSTER REPLICATE " + id(second));
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> call(second, "INFO replication").contains("state=online"));
    // "a" fails over, "b" moves and then fails over, "c" stays.
    List<String> streams = List.of("a", "b", "c");
    Follower follower = new Follower();
    AtomicBoolean isOver = new AtomicBoolean();
    try (EventClient near =
            EventClient.open(URI.create(scheme + "://127.0.0.1:" + first.httpPort()));
        ExecutorService writers = Executors.newVirtualThreadPerTaskExecutor()) {
      near.subscribe(Selection.cluster("0")).subscribe(follower);
      streams.forEach(
          stream ->
              writers.execute(
                  () -> {
                    while (!isOver.get()) {
                      appendNext(stream);
                    }
                  }));
      try {
        follower.awaitMore(streams);
        move("b", first, second);
        follower.awaitMore(streams);
        second.close();
        assertThat(call(replica, "CLUSTER FAILOVER TAKEOVER")).isEqualTo("OK");
        follower.awaitMore(streams);
      } finally {
        isOver.set(true);
      }
    }
    assertThat(follower.repeated).contains("b").doesNotContain("c");

    streams.forEach(this::appendNext);
    try (EventClient far =
        EventClient.open(URI.create(scheme + "://127.0.0.1:" + replica.httpPort()))) {
      far.subscribe(Selection.cluster(follower.checkpoint)).subscribe(follower);
      for (String stream : streams) {
        List<String> stored = read(first, "/streams/" + stream);
        await()
            .atMost(AWAIT_TIMEOUT)
            .untilAsserted(
                () ->
                    assertThat(follower.ids.get(stream)).startsWith(stored.toArray(String[]::new)));
      }
    }
    assertThat(follower.faults).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  @Integration
  void subscriptionToAStream_outlastsATimeWithoutAnOwner(String scheme) {
    Follower follower = new Follower();
    assertThat(call(second, "CLUSTER DELSLOTS " + slot("a"))).isEqualTo("OK");
    awaitReply(first, "CLUSTER INFO", "cluster_slots_assigned:16383");
    try (EventClient client =
        EventClient.open(URI.create(scheme + "://127.0.0.1:" + first.httpPort()))) {
      client.subscribe(Selection.stream("a", 0)).subscribe(follower);
      assertThat(client.read(Selection.stream("a", 0), 1))
          .failsWithin(AWAIT_TIMEOUT)
          .withThrowableThat()
          .withMessageContaining("the cluster is down");

      assertThat(call(second, "CLUSTER ADDSLOTS " + slot("a"))).isEqualTo("OK");
      appendNext("a");

      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> follower.ids.containsKey("a") || !follower.faults.isEmpty());
      assertThat(follower.faults).isEmpty();
    }
  }
}
