package io.hydrion.module.event.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Retention;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.StoredSnapshot;
import io.hydrion.module.event.client.EventClient;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.server.http.HttpServerFixture;
import io.hydrion.testing.EventFiles;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.Timeout.ThreadMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the event store client behaves the same over HTTP and gRPC. */
// Also stops a test that is blocked on a future.
@Timeout(value = 180, threadMode = ThreadMode.SEPARATE_THREAD)
class EventClientTest {
  private static final int WAIT_SECONDS = 60;

  private static URI uri(String scheme, int port) {
    return URI.create(scheme + "://127.0.0.1:" + port);
  }

  private static NewEvent event(String id) {
    return new NewEvent(id, "added", Bytes.utf8("data of " + id));
  }

  private static Throwable failure(CompletableFuture<?> future) {
    return catchThrowable(future::join).getCause();
  }

  private static Reason reason(CompletableFuture<?> future) {
    return ((AppendException) failure(future)).reason();
  }

  private static String text(Event event) {
    String place = event.position() + " " + event.stream() + "/" + event.version();
    return event.isCheckpoint()
        ? "checkpoint " + event.checkpoint()
        : place + (event.isTruncation() ? " truncated" : "");
  }

  private static List<String> read(EventClient client, Selection which) {
    return client.read(which, 10).join().stream().map(EventClientTest::text).toList();
  }

  /** A subscriber that records each event, and the end of the subscription, as text. */
  private static final class Listener implements Flow.Subscriber<Event> {
    private final BlockingQueue<String> heard = new LinkedBlockingQueue<>();
    private final long first;
    private Flow.Subscription subscription;
    private Throwable error;
    private RuntimeException bug;

    Listener(long first) {
      this.first = first;
    }

    @Override
    public void onSubscribe(Flow.Subscription made) {
      subscription = made;
      made.request(first);
    }

    @Override
    public void onNext(Event event) {
      if (bug != null) {
        throw bug;
      }
      heard.add(text(event));
    }

    @Override
    public void onError(Throwable thrown) {
      error = thrown;
      heard.add("failed");
    }

    @Override
    public void onComplete() {
      heard.add("complete");
    }

    String next() throws InterruptedException {
      return heard.poll(WAIT_SECONDS, TimeUnit.SECONDS);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  void append_delete_andTheirRefusals(String scheme) {
    try (HttpServerFixture http = new HttpServerFixture();
        EventClient client = EventClient.open(uri(scheme, http.server.httpPort()))) {
      assertThat(reason(client.append("a/ä", event("1"), EventStore.STREAM_EXISTS)))
          .isEqualTo(Reason.STREAM_NOT_FOUND);
      assertThat(client.append("a/ä", event("1"), EventStore.NO_STREAM).join())
          .isEqualTo(new AppendResult(0, 0, false));
      assertThat(client.append("a/ä", event("1"), 7).join())
          .isEqualTo(new AppendResult(0, 0, true));
      assertThat(reason(client.append("a/ä", event("2"), EventStore.NO_STREAM)))
          .isEqualTo(Reason.STREAM_EXISTS);
      Throwable late = failure(client.append("a/ä", event("2"), 7));
      assertThat(((AppendException) late).reason()).isEqualTo(Reason.WRONG_VERSION);
      assertThat(((AppendException) late).currentVersion()).isEqualTo(1);
      assertThat(failure(client.append("a", event("2"), -7)))
          .isInstanceOf(IllegalArgumentException.class);
      assertThatThrownBy(() -> client.append("", event("2"), 0))
          .isInstanceOf(IllegalArgumentException.class);
      assertThat(client.delete("a/ä", 1).join()).isEqualTo(new AppendResult(1, 1, false));
      assertThat(client.read(Selection.stream("a/ä", 0), 10).join()).isEmpty();
      assertThat(client.read(Selection.all(0).withDeleted(), 10).join())
          .extracting(Event::isDeletion)
          .containsExactly(false, true);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  void read_givesWhatWasAppended(String scheme) throws IOException {
    try (HttpServerFixture http = new HttpServerFixture();
        EventClient client = EventClient.open(uri(scheme, http.server.httpPort()), 2)) {
      List<CompletableFuture<AppendResult>> all = new ArrayList<>();
      for (int i = 0; i < 300; i++) {
        all.add(client.append("s" + i % 3, event("" + i), EventStore.ANY_VERSION));
      }
      all.forEach(CompletableFuture::join);
      List<Event> page = client.read(Selection.stream("s1", 90), 5).join();
      assertThat(page).extracting(Event::version).containsExactly(90L, 91L, 92L, 93L, 94L);
      assertThat(page.getFirst().data()).isEqualTo(Bytes.utf8("data of " + page.getFirst().id()));
      assertThat(page.getFirst().type()).isEqualTo("added");
      assertThat(page.getFirst().timeMillis()).isPositive();
      assertThat(client.read(Selection.all(0), 1000).join()).hasSize(300);
      assertThat(client.read(Selection.stream("never", 0), 10).join()).isEmpty();
      NewEvent large = new NewEvent("", "", new byte[3 << 20]);
      long position = client.append("large", large, 0).join().position();
      assertThat(client.read(Selection.all(position), 1).join().getFirst().data()).hasSize(3 << 20);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  void append_ofSeveralEvents_takesAllOrNone_withTheirMetadata(String scheme) {
    try (HttpServerFixture http = new HttpServerFixture();
        EventClient client = EventClient.open(uri(scheme, http.server.httpPort()))) {
      NewEvent large = new NewEvent("2", "", new byte[2 << 20], "{\"by\":\"ä\"}");
      client.append("a", new NewEvent("0", "", Bytes.EMPTY, "m"), 0).join();
      assertThat(reason(client.append("a", List.of(event("1"), large), 2)))
          .isEqualTo(Reason.WRONG_VERSION);
      assertThat(reason(client.append("a", List.of(event("1"), event("0"), large), 1)))
          .isEqualTo(Reason.DUPLICATE_ID);
      assertThat(client.append("a", List.of(event("1"), large), 1).join())
          .isEqualTo(new AppendResult(2, 2, false));
      assertThat(client.read(Selection.all(0), 10).join())
          .extracting(Event::metadata)
          .containsExactly("m", "", large.metadata());
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  void subscribers_learnOfDeletions(String scheme) throws InterruptedException {
    try (HttpServerFixture http = new HttpServerFixture();
        EventClient client = EventClient.open(uri(scheme, http.server.httpPort()))) {
      Listener all = new Listener(Long.MAX_VALUE);
      Listener one = new Listener(Long.MAX_VALUE);
      client.subscribe(Selection.all(0)).subscribe(all);
      client.subscribe(Selection.stream("a", 0)).subscribe(one);
      client.append("a", event("1"), 0).join();
      assertThat(List.of(all.next(), one.next())).containsOnly("0 a/0");
      client.delete("a", 1).join();
      assertThat(List.of(all.next(), one.next())).containsExactly("1 a/1", "-1 a/1");
      client.append("a", event("2"), 0).join();
      assertThat(List.of(all.next(), one.next())).containsOnly("2 a/1");
    }
  }

  @Test
  void append_byGrpc_keepsTheOrder_andARefusalHoldsUpNobody() throws IOException {
    try (HttpServerFixture http = new HttpServerFixture();
        EventClient client = EventClient.open(uri("grpc", http.server.httpPort()))) {
      List<CompletableFuture<AppendResult>> all = new ArrayList<>();
      List<CompletableFuture<AppendResult>> refused = new ArrayList<>();
      for (int i = 0; i < 3000; i++) {
        all.add(client.append("a", event("" + i), i)); // fails unless all earlier appends succeeded
        if (i % 500 == 0) {
          refused.add(client.append("a", event("late " + i), i + 7));
          refused.add(client.append("a", event("wrong"), -7));
        }
      }
      for (int i = 0; i < all.size(); i++) {
        assertThat(all.get(i).join()).isEqualTo(new AppendResult(i, i, false));
      }
      assertThat(reason(refused.getFirst())).isEqualTo(Reason.WRONG_VERSION);
      AppendException last = (AppendException) failure(refused.get(refused.size() - 2));
      assertThat(last.currentVersion()).isEqualTo(2501);
      assertThat(failure(refused.getLast())).isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  @Integration
  void append_byGrpc_beyondAllBuffers_getsBackpressure() throws IOException {
    try (HttpServerFixture http = new HttpServerFixture();
        EventClient client = EventClient.open(uri("grpc", http.server.httpPort()))) {
      List<CompletableFuture<AppendResult>> all = new ArrayList<>();
      for (int i = 0; i < 60; i++) {
        all.add(client.append("a", new NewEvent("", "", new byte[1 << 20]), i));
      }
      all.forEach(CompletableFuture::join);
      assertThat(client.read(Selection.stream("a", 59), 10).join()).hasSize(1);
    }
  }

  /**
   * Regression test: in about one of 25 tries the socket used to stay open, so that only a timeout
   * ended the gRPC call.
   */
  @Test
  @Integration
  void closingTheServer_endsAnOpenGrpcCall(@TempDir Path directory) {
    for (int i = 0; i < 50; i++) {
      Hydrion server = start(directory, 0);
      try (EventClient client = EventClient.open(uri("grpc", server.httpPort()))) {
        try (server) {
          client.append("a", event("" + i), i).join();
        }
        assertThat(failure(client.append("b", event("late"), 0)))
            .hasMessageNotContaining("does not respond");
      }
    }
  }

  @Test
  void append_byGrpc_goesOnAfterARestart(@TempDir Path directory) {
    Hydrion server = start(directory, 0);
    int port = server.httpPort();
    try (EventClient client = EventClient.open(uri("grpc", port))) {
      client.append("a", event("1"), 0).join();
      server.close();
      assertThat(failure(client.append("a", event("2"), 1))).isInstanceOf(IOException.class);
      server = start(directory, port);
      assertThat(client.append("a", event("2"), 1).join()).isEqualTo(new AppendResult(1, 1, false));
    } finally {
      server.close();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  void snapshots_areSavedLoadedAndDeleted(String scheme) {
    try (HttpServerFixture http = new HttpServerFixture();
        EventClient client = EventClient.open(uri(scheme, http.server.httpPort()))) {
      client.append("a", event("1"), 0).join();
      assertThat(client.loadSnapshot("a").join()).isNull();
      client.saveSnapshot("a", 0, new byte[] {1, -1}).join();
      StoredSnapshot loaded = client.loadSnapshot("a").join();
      assertThat(loaded.version()).isEqualTo(0);
      assertThat(loaded.data()).containsExactly(1, -1);
      assertThat(loaded.timeMillis()).isPositive();
      client.deleteSnapshot("a").join();
      assertThat(client.loadSnapshot("a").join()).isNull();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  void subscribe_givesWhatIsAskedFor_andGoesOnAfterARestart(String scheme, @TempDir Path directory)
      throws Exception {
    Listener all = new Listener(2);
    Listener one = new Listener(Long.MAX_VALUE);
    Hydrion server = start(directory, 0);
    int port = server.httpPort();
    try (EventClient client = EventClient.open(uri(scheme, port))) {
      for (int i = 0; i < 3; i++) {
        client.append("a", event("" + i), i).join();
      }
      client.subscribe(Selection.all(0)).subscribe(all);
      client.subscribe(Selection.stream("a", 2)).subscribe(one);
      assertThat(all.next()).isEqualTo("0 a/0");
      assertThat(all.next()).isEqualTo("1 a/1");
      assertThat(one.next()).isEqualTo("2 a/2");
      server.close();
      server = start(directory, port);
      server.client().call("EVENT.APPEND", "a", "after the restart");
      assertThat(one.next()).isEqualTo("3 a/3");
      assertThat(all.heard).isEmpty();
      all.subscription.request(2);
      assertThat(all.next()).isEqualTo("2 a/2");
      assertThat(all.next()).isEqualTo("3 a/3");
      one.subscription.cancel();
    } finally {
      server.close();
    }
    assertThat(all.next()).isEqualTo("complete");
    assertThat(one.heard).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  void subscription_failsWithTheReason_atDamageOrBeyondTheEnd(String scheme, @TempDir Path dir)
      throws Exception {
    try (HttpServerFixture http = new HttpServerFixture("dir", dir.toString());
        EventClient client = EventClient.open(uri(scheme, http.server.httpPort()))) {
      client.append("a", event("victim"), 0).join();
      EventFiles.damage(dir, "data of victim");
      for (var each : Map.of(0, "are damaged", 2, "may have been lost").entrySet()) {
        Listener listener = new Listener(1);
        client.subscribe(Selection.stream("a", each.getKey())).subscribe(listener);
        assertThat(listener.next()).isEqualTo("failed");
        assertThat(listener.error).hasMessageContaining(each.getValue());
      }
      assertThat(http.get("/streams/a?backward=1")).startsWith("400 ");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "http, -@all, NOPERM",
    "grpc, -@all, NOPERM",
    "http, resetpass, WRONGPASS",
    "grpc, resetpass, WRONGPASS"
  })
  void subscription_failsWhenItIsRefusedAfterARestart(
      String scheme, String rule, String error, @TempDir Path directory) throws Exception {
    Listener listener = new Listener(Long.MAX_VALUE);
    String user = "user x on >p ~* +@all";
    Hydrion server = Hydrion.start(config(directory, 0).line(user).build());
    int port = server.httpPort();
    try (EventClient client = EventClient.open(URI.create(scheme + "://x:p@127.0.0.1:" + port))) {
      client.append("a", event("1"), 0).join();
      client.subscribe(Selection.all(0)).subscribe(listener);
      assertThat(listener.next()).isEqualTo("0 a/0");
      server.close();
      server = Hydrion.start(config(directory, port).line(user + " " + rule).build());
      assertThat(listener.next()).isEqualTo("failed");
      assertThat(listener.error).hasMessageContaining(error);
    } finally {
      server.close();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  void subscriberThatThrows_isToldThatItsSubscriptionHasEnded(String scheme) throws Exception {
    Listener listener = new Listener(Long.MAX_VALUE);
    listener.bug = new IllegalArgumentException("a bug");
    try (HttpServerFixture http = new HttpServerFixture();
        EventClient client = EventClient.open(uri(scheme, http.server.httpPort()))) {
      client.append("a", event("1"), 0).join();
      client.subscribe(Selection.all(0)).subscribe(listener);
      assertThat(listener.next()).isEqualTo("failed");
      assertThat(listener.error).isSameAs(listener.bug);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  void close_failsTheRequestsThatStillWait(String scheme) throws IOException {
    try (ServerSocket silent = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"))) {
      List<CompletableFuture<?>> requests = new ArrayList<>();
      try (EventClient client = EventClient.open(uri(scheme, silent.getLocalPort()))) {
        requests.add(client.read(Selection.all(0), 1));
        for (int i = 0; i < 20; i++) {
          requests.add(client.append("a", event("" + i), i));
        }
      }
      assertThat(requests)
          .allMatch(CompletableFuture::isDone)
          .allMatch(request -> failure(request) instanceof IOException);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  void client_mayBeClosedByACallback_andAgain(String scheme) throws Exception {
    try (HttpServerFixture http = new HttpServerFixture()) {
      EventClient client = EventClient.open(uri(scheme, http.server.httpPort()));
      Listener listener = new Listener(1);
      client.subscribe(Selection.all(0)).subscribe(listener);
      http.server.client().call("CLIENT", "PAUSE", "100000", "WRITE");
      CompletableFuture<?> closed =
          client.append("a", event("1"), 0).handle((where, failure) -> 0).thenRun(client::close);
      http.server.client().call("CLIENT", "UNPAUSE");
      closed.get(WAIT_SECONDS, TimeUnit.SECONDS);
      client.close();
      assertThat(listener.heard).last().isEqualTo("complete");
      listener.subscription.cancel();
      assertThat(failure(client.read(Selection.all(0), 1))).isInstanceOf(IOException.class);
    }
  }

  @Test
  void selectionWithHalfASurrogatePair_isRefused_insteadOfReadingAnotherStream() {
    try (EventClient client = EventClient.open(uri("http", 1))) {
      for (Selection which :
          List.of(
              Selection.stream("\ud800", 0),
              Selection.all(0).withPrefix("\ud800"),
              Selection.all(0).ofTypes(List.of("\ud800")))) {
        assertThatThrownBy(() -> client.read(which, 1))
            .isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> client.subscribe(which))
            .isInstanceOf(IllegalArgumentException.class);
      }
    }
  }

  private static Hydrion start(Path directory, int httpPort) {
    return Hydrion.start(config(directory, httpPort).build());
  }

  private static Config.Builder config(Path directory, int httpPort) {
    return Config.builder()
        .port(0)
        .bind("127.0.0.1")
        .httpPort(httpPort)
        .set("dir", directory.toString());
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  void password_isTakenFromTheUri(String scheme) throws Exception {
    try (HttpServerFixture http = new HttpServerFixture("requirepass", "se:cret")) {
      String place = "127.0.0.1:" + http.server.httpPort();
      try (EventClient client = EventClient.open(URI.create(scheme + "://:se:cret@" + place))) {
        assertThat(client.append("a", event("1"), 0).join().version()).isEqualTo(0);
      }
      try (EventClient client = EventClient.open(URI.create(scheme + "://" + place))) {
        assertThat(failure(client.append("a", event("1"), 0)))
            .isInstanceOf(IOException.class)
            .hasMessageContaining("WRONGPASS");
        Listener refused = new Listener(1);
        client.subscribe(Selection.all(0)).subscribe(refused);
        assertThat(refused.next()).isEqualTo("failed");
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  void serverThatIsNotThere_isAFailure(String scheme) throws Exception {
    int port = TestPorts.free();
    try (EventClient client = EventClient.open(uri(scheme, port))) {
      assertThatThrownBy(client.read(Selection.all(0), 1)::join)
          .isInstanceOf(CompletionException.class)
          .hasCauseInstanceOf(IOException.class);
      Listener refused = new Listener(1);
      client.subscribe(Selection.all(0)).subscribe(refused);
      assertThat(refused.next()).isEqualTo("failed");
    }
  }

  @Test
  void wrongAddresses_areRefused() {
    for (String address : List.of("localhost:9080", "ftp://localhost", "http:///path")) {
      assertThatThrownBy(() -> EventClient.open(URI.create(address)))
          .isInstanceOf(IllegalArgumentException.class);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  void limitedUser_mayDoWhatTheCommandsWouldBeAllowed(String scheme) {
    try (HttpServerFixture http = new HttpServerFixture();
        EventClient client =
            EventClient.open(URI.create(scheme + "://x:p@127.0.0.1:" + http.server.httpPort()))) {
      http.server.client().call("ACL SETUSER x on >p +@all -event.delete ~a* %R~b*".split(" "));
      client.append("a", event("1"), 0).join();
      client.saveSnapshot("a", 0, Bytes.EMPTY).join();
      assertThat(client.read(Selection.stream("a", 0), 9).join()).hasSize(1);
      assertThat(client.loadSnapshot("b").join()).isNull();
      List<CompletableFuture<?>> refused =
          List.of(
              client.append("b", event("1"), 0),
              client.delete("a", -1),
              client.read(Selection.stream("c", 0), 9),
              client.read(Selection.all(0), 9),
              client.saveSnapshot("b", 0, Bytes.EMPTY),
              client.loadSnapshot("c"),
              client.deleteSnapshot("b"));
      refused.forEach(each -> assertThat(failure(each)).hasMessageContaining("NOPERM"));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  @Integration
  void longestEvent_isAppendedAndRead(String scheme) {
    try (HttpServerFixture http = new HttpServerFixture();
        EventClient client = EventClient.open(uri(scheme, http.server.httpPort()))) {
      client.append("a", new NewEvent("", "", new byte[Event.DATA_MAX]), 0).join();
      Event read = client.read(Selection.all(0), 1).join().getFirst();
      assertThat(read.data().length).isEqualTo(Event.DATA_MAX);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  void reads_goBackward_andAreFilteredLikeSubscriptions(String scheme) throws InterruptedException {
    try (HttpServerFixture http = new HttpServerFixture();
        EventClient client = EventClient.open(uri(scheme, http.server.httpPort()))) {
      NewEvent rare = new NewEvent("", "r&ä", Bytes.EMPTY);
      List<String> types = List.of("none", rare.type());
      client.append("a b", List.of(rare, event("1")), 0).join();
      client.append("b", rare, 0).join();
      assertThat(read(client, Selection.all(Selection.END).backward()))
          .containsExactly("2 b/0", "1 a b/1", "0 a b/0");
      assertThat(read(client, Selection.stream("a b", 1).backward().ofTypes(types)))
          .containsExactly("0 a b/0");
      Selection ofAll = Selection.all(0).ofTypes(types).withPrefix("a ");
      assertThat(read(client, ofAll)).containsExactly("0 a b/0", "checkpoint 3");

      Listener all = new Listener(Long.MAX_VALUE);
      Listener one = new Listener(Long.MAX_VALUE);
      client.subscribe(ofAll).subscribe(all);
      client.subscribe(Selection.stream("a b", 0).ofTypes(types)).subscribe(one);
      assertThat(List.of(all.next(), all.next())).containsExactly("0 a b/0", "checkpoint 3");
      assertThat(List.of(one.next(), one.next())).containsExactly("0 a b/0", "checkpoint 2");
      Listener ofCluster = new Listener(1);
      client.subscribe(Selection.cluster("0")).subscribe(ofCluster);
      assertThat(ofCluster.next()).isEqualTo("failed");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc"})
  void retention_isSet_andReadersBehindItAreTold(String scheme) throws InterruptedException {
    try (HttpServerFixture http = new HttpServerFixture();
        EventClient client = EventClient.open(uri(scheme, http.server.httpPort()))) {
      Retention retention = new Retention(1, 86_400_000);
      client.setRetention("a", retention).join();
      assertThat(client.retention("a").join()).isEqualTo(retention);
      client.append("a", List.of(event("1"), event("2")), 0).join();
      assertThat(read(client, Selection.stream("a", 0)))
          .containsExactly("-1 a/1 truncated", "2 a/1");
      Listener all = new Listener(Long.MAX_VALUE);
      client.subscribe(Selection.all(0)).subscribe(all);
      assertThat(List.of(all.next(), all.next())).containsExactly("1 a/1 truncated", "2 a/1");
    }
  }
}
