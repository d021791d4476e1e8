package io.hydrion.module.event.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the event store's RESP commands. */
class EventsTest extends CommandTest {
  @TempDir Path directory;

  @Override
  protected String[] directives() {
    return new String[] {"dir " + directory, "save", "events-dirname my-events"};
  }

  private static List<Object> place(long position, long version) {
    return List.of(position, version);
  }

  /** Builds the expected RESP2 reply for an event. */
  private List<Object> event(
      long position, String stream, long version, String id, String type, String data) {
    return List.of(
        "position",
        position,
        "stream",
        stream,
        "version",
        version,
        "id",
        id,
        "type",
        type,
        "time",
        clock.millis(),
        "data",
        data);
  }

  @Test
  void append_returnsPositionAndVersion() {
    check(place(0, 0), "EVENT.APPEND", "a", "one");
    check(place(1, 0), "EVENT.APPEND", "b", "one");
    check(place(2, 1), "EVENT.APPEND", "a", "two", "TYPE", "t", "ID", "i", "VERSION", "1");
  }

  @Test
  void append_ofSeveralEvents_takesAllOrNone() {
    check(place(1, 1), "EVENT.APPEND a x ID 1 METADATA m NX EVENT y TYPE t".split(" "));
    assertThat(run("EVENT.APPEND a x EVENT y VERSION 1".split(" ")))
        .asString()
        .startsWith("-WRONGV");
    check(
        "-DUPLICATEID only some of the events are new", "EVENT.APPEND a x EVENT y ID 1".split(" "));
    List<?> events = (List<?>) run("EVENT.READ", "a");
    assertThat(events).hasSize(2).first().asString().contains("id, 1", "metadata, m, data, x");
    assertThat(events.getLast()).isEqualTo(event(1, "a", 1, "", "t", "y"));
  }

  @Test
  void append_withWrongArguments_saysSo() {
    check("-ERR syntax error", "EVENT.APPEND", "a", "x", "ID");
    check("-ERR syntax error", "EVENT.APPEND", "a", "x", "NX", "XX");
    check("-ERR syntax error", "EVENT.APPEND", "a", "x", "COUNT", "1");
    check(
        "-ERR value is not an integer or out of range", "EVENT.APPEND", "a", "x", "VERSION", "-3");
    check("-ERR a stream must have a name", "EVENT.APPEND", "", "x");
    check(
        "-ERR names of streams, IDs, types and metadata must be UTF-8",
        "EVENT.APPEND",
        "\u00ff",
        "x");
    check("-ERR longer than 65535 bytes", "EVENT.APPEND", "s".repeat(65_536), "x");
    assertThat(run("EVENT.INFO", "a")).asString().contains("events, 0");
  }

  @Test
  void append_inATransactionOrScript_isRefused() {
    run("MULTI");
    check("-ERR Command not allowed inside a transaction", "EVENT.APPEND", "a", "x");
    run("DISCARD");
    assertThat(run("EVAL", "return redis.call('EVENT.APPEND', KEYS[1], 'x')", "1", "a"))
        .asString()
        .contains("not allowed from script");
  }

  @Test
  void expectedVersion_wrong_isAnErrorWithTheCurrentOne() {
    check("-NOSTREAM stream not found", "EVENT.APPEND", "a", "x", "XX");
    check("-NOSTREAM stream not found", "EVENT.APPEND", "a", "x", "VERSION", "-2");
    check(
        "-WRONGVERSION wrong expected version, the current version is 0",
        "EVENT.APPEND",
        "a",
        "x",
        "VERSION",
        "1");
    check(place(0, 0), "EVENT.APPEND", "a", "x", "NX");
    check(
        "-STREAMEXISTS stream already exists, the current version is 1",
        "EVENT.APPEND",
        "a",
        "x",
        "VERSION",
        "0");
    check(place(1, 1), "EVENT.APPEND", "a", "x", "VERSION", "1");
  }

  @Test
  void duplicateAppend_returnsTheOriginalPosition() {
    check(place(0, 0), "EVENT.APPEND", "a", "x", "ID", "1", "NX");
    check(place(0, 0), "EVENT.APPEND", "a", "x", "ID", "1", "NX");
    check(place(1, 0), "EVENT.APPEND", "b", "x", "ID", "1", "NX");
  }

  @Test
  void read_streamAndAll_fromAnyPlace() {
    run("EVENT.APPEND", "a", "1", "ID", "i1", "TYPE", "opened");
    run("EVENT.APPEND", "b", "2");
    run("EVENT.APPEND", "a", "3");
    List<Object> first = event(0, "a", 0, "i1", "opened", "1");
    List<Object> second = event(1, "b", 0, "", "", "2");
    List<Object> third = event(2, "a", 1, "", "", "3");
    check(List.of(first, third), "EVENT.READ", "a");
    check(List.of(third), "EVENT.READ", "a", "FROM", "1");
    check(List.of(first), "EVENT.READ", "a", "COUNT", "1");
    check(List.of(), "EVENT.READ", "a", "FROM", "2");
    check(List.of(second, third), "EVENT.READALL", "FROM", "1", "COUNT", "9");
    check("-ERR value is not an integer or out of range", "EVENT.READ", "a", "FROM", "x");
    check("-ERR value is out of range, must be positive", "EVENT.READALL", "COUNT", "0");
  }

  @Test
  void delete_hidesTheStream_andScavengingReports() {
    run("EVENT.APPEND", "a", "x");
    check(place(1, 1), "EVENT.DELETE", "a", "VERSION", "1");
    check(List.of(), "EVENT.READ", "a");
    check("-NOSTREAM stream not found", "EVENT.DELETE", "a");
    assertThat((List<?>) run("EVENT.READ", "a", "WITHDELETED")).hasSize(1);
    assertThat((List<?>) run("EVENT.READALL", "WITHDELETED"))
        .hasSize(2)
        .last()
        .asString()
        .endsWith("deleted, 1]");
    check(
        List.of("events", 0L, "version", 0L, "first-version", 1L, "next-version", 1L),
        "EVENT.INFO",
        "a");
    check(place(2, 1), "EVENT.APPEND", "a", "again", "NX");
    check(List.of("events", 0L, "bytes", 0L, "files", 0L), "EVENT.SCAVENGE");
  }

  @Test
  void snapshots_areSavedLoadedAndDeleted() {
    check(null, "EVENT.SNAPSHOT", "LOAD", "a");
    run("EVENT.APPEND", "a", "x");
    check("OK", "EVENT.SNAPSHOT", "SAVE", "a", "0", "state");
    check(
        List.of("version", 0L, "time", clock.millis(), "data", "state"),
        "EVENT.SNAPSHOT",
        "LOAD",
        "a");
    check("OK", "EVENT.SNAPSHOT", "DELETE", "a");
    check(null, "EVENT.SNAPSHOT", "LOAD", "a");
    check("-ERR value is not an integer or out of range", "EVENT.SNAPSHOT", "SAVE", "a", "x", "y");
  }

  @Test
  void store_isOpenedByItsFirstUse_andKeepsEventsOverARestart() throws IOException {
    run("SET", "a", "1");
    Path events = directory.resolve("my-events");
    assertThat(events).doesNotExist();
    run("EVENT.APPEND", "a", "x");
    assertThat(events).isDirectory();
    run("FLUSHALL");
    stopServer();
    startServer();
    check(List.of(event(0, "a", 0, "", "", "x")), "EVENT.READ", "a");
  }

  @Test
  void store_thatCantBeOpened_isAnError_andTriedAgain() throws IOException {
    Path inTheWay = Files.createFile(directory.resolve("my-events"));
    assertThat(run("EVENT.APPEND", "a", "x")).asString().startsWith("-IOERR ");
    Files.delete(inTheWay);
    check(place(0, 0), "EVENT.APPEND", "a", "x");
  }

  @Test
  void streamName_isAKeyForRouting() {
    check(List.of("s"), "COMMAND", "GETKEYS", "EVENT.APPEND", "s", "x");
    check(List.of("s"), "COMMAND", "GETKEYS", "EVENT.SNAPSHOT", "LOAD", "s");
  }

  @Test
  void clients_thatAppendAtOnce_getEachVersionOnce() throws Exception {
    List<Thread> threads = new java.util.ArrayList<>();
    java.util.Set<Object> places = java.util.concurrent.ConcurrentHashMap.newKeySet();
    for (int i = 0; i < 8; i++) {
      threads.add(
          Thread.ofPlatform()
              .start(
                  () -> {
                    try (HydrionClient own = server.newClient()) {
                      for (int n = 0; n < 25; n++) {
                        places.add(String.valueOf(run(own, "EVENT.APPEND", "a", "x")));
                      }
                    }
                  }));
    }
    for (Thread thread : threads) {
      thread.join();
    }
    assertThat(places).hasSize(200).contains("[0, 0]", "[199, 199]");
  }
}
