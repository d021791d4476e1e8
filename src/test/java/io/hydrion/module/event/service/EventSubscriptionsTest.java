package io.hydrion.module.event.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.config.Config;
import io.hydrion.protocol.RespReader;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RawSocket;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests event subscriptions over RESP. */
class EventSubscriptionsTest {
  private static final int WAIT_MILLIS = 20_000;

  @TempDir Path directory;
  private Hydrion server;
  private HydrionClient writer;
  private RawSocket reader;

  @BeforeEach
  void start() throws IOException {
    server =
        Hydrion.start(
            Config.builder()
                .port(0)
                .bind("127.0.0.1")
                .set("dir", directory.toString())
                .set("save", "")
                .set("events-durability", "async")
                .build());
    writer = server.newClient();
    reader = new RawSocket(server.port());
  }

  @AfterEach
  void stop() throws IOException {
    reader.close();
    server.close();
  }

  private void append(String stream, String data) {
    writer.call("EVENT.APPEND", stream, data);
  }

  /**
   * Reads the next pushed message, which consists of its type, the subscription's name and the
   * payload.
   */
  private List<?> next() throws IOException {
    String message = reader.reply(WAIT_MILLIS);
    assertThat(message).isNotNull();
    byte[] bytes = Bytes.of(message);
    return (List<?>) CommandTest.plain(new RespReader(bytes, bytes.length).next());
  }

  private String nextData() throws IOException {
    List<?> message = next();
    assertThat(message.getFirst()).isEqualTo("event");
    return (String) ((List<?>) message.getLast()).getLast();
  }

  @Test
  void subscribe_catchesUp_andGoesOnLive() throws IOException {
    append("a", "old");
    append("b", "other");
    append("a", "older");
    reader.send("EVENT.SUBSCRIBE", "a", "FROM", "1");
    assertThat(next()).isEqualTo(List.of("event.subscribe", "a", 1L));
    append("a", "new");
    assertThat(nextData()).isEqualTo("older");
    assertThat(nextData()).isEqualTo("new");
  }

  @Test
  void caughtUp_comesOnce_afterTheExistingEvents() throws IOException {
    for (int i = 0; i < 256; i++) {
      append("a", "old");
    }
    reader.send("EVENT.SUBSCRIBE", "a", "WITHCAUGHTUP");
    next();
    for (int i = 0; i < 256; i++) {
      assertThat(nextData()).isEqualTo("old");
    }
    assertThat(next()).asString().isEqualTo("[caughtup, a, null]");
    for (String data : List.of("new", "newer")) {
      append("a", data);
      assertThat(nextData()).isEqualTo(data);
    }
  }

  @Test
  void subscribe_fromTheEnd_getsNewOnesOnly() throws IOException {
    append("a", "old");
    reader.send("EVENT.SUBSCRIBE", "a", "FROM", "$");
    reader.send("EVENT.SUBSCRIBEALL", "FROM", "$");
    next();
    assertThat(next()).asString().isEqualTo("[event.subscribeall, null, 2]");
    append("a", "new");
    assertThat(List.of(nextData(), nextData())).containsExactly("new", "new");
  }

  @Test
  void subscribe_fromTheEnd_getsNoEarlierDeletion() throws IOException {
    append("a", "old");
    writer.call("EVENT.DELETE", "a");
    reader.send("EVENT.SUBSCRIBE", "a", "FROM", "$");
    next();
    append("a", "new");
    assertThat(nextData()).isEqualTo("new");
    writer.call("EVENT.DELETE", "a");
    assertThat(next()).asString().contains("deleted");
  }

  @Test
  void loginAsAnotherUser_endsSubscriptions() throws IOException {
    writer.call("ACL", "SETUSER", "other", "on", ">secret", "+@all", "~other:*");
    reader.call("HELLO", "3");
    reader.call("EVENT.SUBSCRIBE", "a");
    assertThat(reader.call("AUTH", "other", "secret")).isEqualTo("+OK\r\n");
    append("a", "private");
    assertThat(next()).asString().startsWith("[event.error, a, ERR the client has logged in");
    assertThat(next()).isEqualTo(List.of("event.unsubscribe", "a", 0L));
  }

  @Test
  void follower_thatIsAheadOfAllEvents_isTold() throws IOException {
    append("a", "0");
    assertThat(reader.call("EVENT.READALL", "FROM", "2", "BLOCK", "1")).startsWith("-WRONGVERSION");
    assertThat(reader.call("EVENT.READ", "a", "FROM", "2", "BLOCK", "1"))
        .startsWith("-WRONGVERSION");
    reader.send("EVENT.SUBSCRIBEALL", "FROM", "1000", "WITHCAUGHTUP");
    next();
    assertThat(next()).asString().startsWith("[event.error, null, WRONGVERSION ");
  }

  @Test
  void replyThatEndsWithATruncation_saysWhereToGoOn() throws IOException {
    writer.call("EVENT.RETAIN", "a", "MAXCOUNT", "2");
    List.of("0", "1", "2").forEach(data -> append("a", data));
    assertThat(reader.call("EVENT.READ", "a", "COUNT", "1"))
        .contains("truncated")
        .endsWith("checkpoint\r\n$1\r\n1\r\n");
    assertThat(reader.call("EVENT.READ", "a", "COUNT", "2")).doesNotContain("checkpoint");
  }

  @Test
  void subscriber_thatIsAheadOfItsStream_isTold() throws IOException {
    append("a", "0");
    reader.send("EVENT.SUBSCRIBE", "a", "FROM", "2");
    next();
    assertThat(next()).asString().matches(".event.error, a, WRONGVERSION .*version is 1.");
    assertThat(next()).isEqualTo(List.of("event.unsubscribe", "a", 0L));
  }

  @Test
  @Integration
  void subscribe_whileOthersAppend_hasNoGapAndNoDuplicate() throws Exception {
    int count = 3000;
    Thread appending =
        Thread.ofPlatform()
            .start(
                () -> {
                  for (int i = 0; i < count; i++) {
                    append("a", "" + i);
                  }
                });
    reader.send("EVENT.SUBSCRIBEALL");
    next();
    for (int i = 0; i < count; i++) {
      assertThat(nextData()).isEqualTo("" + i);
    }
    appending.join();
  }

  @Test
  void subscribe_slowSubscriber_costsAPageAndMissesNothing() throws IOException {
    int count = 300;
    String data = "x".repeat(100_000);
    for (int i = 0; i < count; i++) {
      append("a", data + i);
    }
    reader.send("EVENT.SUBSCRIBE", "a");
    next();
    assertThat(nextData()).endsWith("x0"); // the subscriber now stops reading
    append("a", data + count);
    String clients = Bytes.string((byte[]) writer.call("CLIENT", "LIST", "TYPE", "pubsub"));
    String waiting = clients.replaceAll("(?s).* omem=(\\d+).*", "$1");
    assertThat(Long.parseLong(waiting)).isLessThan(3 << 20);
    for (int i = 1; i <= count; i++) {
      assertThat(nextData()).endsWith("x" + i);
    }
  }

  @Test
  void subscribe_inResp3_pushesMaps() throws IOException {
    reader.call("HELLO", "3");
    append("a", "x");
    reader.send("EVENT.SUBSCRIBE", "a");
    assertThat(reader.reply(WAIT_MILLIS)).startsWith(">3\r\n$15\r\nevent.subscribe\r\n");
    assertThat(reader.reply(WAIT_MILLIS)).startsWith(">3\r\n$5\r\nevent\r\n$1\r\na\r\n%7\r\n");
    assertThat(reader.call("GET", "k")).isEqualTo("_\r\n");
  }

  @Test
  void unsubscribe_endsOneOrAll() throws IOException {
    for (String stream : List.of("a", "b", "c")) {
      reader.send("EVENT.SUBSCRIBE", stream);
      next();
    }
    assertThat(reader.call("GET", "k")).startsWith("-ERR Can't execute 'get'");
    reader.send("EVENT.UNSUBSCRIBE", "b", "never");
    assertThat(next()).isEqualTo(List.of("event.unsubscribe", "b", 2L));
    assertThat(next()).isEqualTo(List.of("event.unsubscribe", "never", 2L));
    append("b", "unseen");
    append("a", "seen");
    assertThat(nextData()).isEqualTo("seen");
    reader.send("EVENT.UNSUBSCRIBE");
    assertThat(next()).isEqualTo(List.of("event.unsubscribe", "a", 1L));
    assertThat(next()).isEqualTo(List.of("event.unsubscribe", "c", 0L));
    assertThat(reader.call("GET", "k")).isEqualTo("$-1\r\n");
    reader.send("EVENT.UNSUBSCRIBE");
    assertThat(next()).asString().isEqualTo("[event.unsubscribe, null, 0]");
  }

  @Test
  void subscribe_again_beginsAnew() throws IOException {
    append("a", "x");
    List<String> seen = new ArrayList<>();
    for (int i = 0; i < 2; i++) {
      reader.send("EVENT.SUBSCRIBE", "a");
      assertThat(next()).isEqualTo(List.of("event.subscribe", "a", 1L));
      seen.add(nextData());
    }
    append("a", "y");
    seen.add(nextData());
    assertThat(seen).containsExactly("x", "x", "y");
  }

  @Test
  void reset_endsSubscriptions() throws IOException {
    reader.send("EVENT.SUBSCRIBE", "a");
    next();
    assertThat(reader.call("RESET")).isEqualTo("+RESET\r\n");
    append("a", "x");
    assertThat(reader.call("GET", "k")).isEqualTo("$-1\r\n");
  }

  @Test
  void filtersAndRetention_showInMessagesAndReplies() throws IOException {
    assertThat(reader.call("EVENT.RETAIN", "a", "MAXCOUNT", "-1")).startsWith("-ERR");
    writer.call("EVENT.RETAIN", "a", "MAXCOUNT", "2");
    writer.call("EVENT.APPEND", "a", "gone", "EVENT", "wanted", "TYPE", "t", "EVENT", "other");
    assertThat(reader.call("EVENT.INFO", "a")).contains("max-count\r\n:2", "first-version\r\n:1");
    assertThat(reader.call("EVENT.READ", "a", "REV"))
        .containsSubsequence("other", "wanted")
        .doesNotContain("gone");
    assertThat(reader.call("EVENT.READALL", "PREFIX", "b"))
        .isEqualTo("*1\r\n*2\r\n$10\r\ncheckpoint\r\n$1\r\n4\r\n");
    assertThat(reader.call("EVENT.READ", "a", "PREFIX", "b")).startsWith("-ERR");
    assertThat(reader.call("EVENT.SUBSCRIBEALL", "CLUSTER")).contains("not a cluster");
    reader.send("EVENT.SUBSCRIBE", "a", "TYPE", "t", "TYPE", "u");
    next();
    assertThat(next()).asString().contains("version, 1", "truncated, 1");
    assertThat(nextData()).isEqualTo("wanted");
    assertThat(next()).isEqualTo(List.of("checkpoint", "a", "3"));
  }
}
