package io.hydrion.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestGroup;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests that an import from Hydrion brings the events and consumer groups. */
class ImportEventsTest extends Imports {
  private static final List<String> STREAMS = List.of("a", "b", "gone", "kept");

  private static void writeEvents(Hydrion server, String round) {
    Stream.of(
            "EVENT.APPEND a one ID %1$s1 TYPE t METADATA m EVENT two ID %1$s2",
            "EVENT.APPEND b %s",
            "EVENT.SNAPSHOT SAVE a 1 %s",
            "EVENT.APPEND gone %s",
            "EVENT.DELETE gone",
            "EVENT.APPEND kept 1 EVENT 2 EVENT 3",
            "EVENT.RETAIN kept MAXCOUNT 2")
        .forEach(command -> call(server, command.formatted(round)));
  }

  private static String eventsOf(Hydrion server) {
    return STREAMS.stream()
        .flatMap(
            name ->
                Stream.of("EVENT.READ %s WITHDELETED", "EVENT.INFO %s", "EVENT.SNAPSHOT LOAD %s")
                    .map(command -> call(server, command.formatted(name))))
        .toList()
        .toString();
  }

  /** Delivers up to three events. It parks the first, and acknowledges the last. */
  private static void work(Hydrion server, String group) {
    List<?> events = (List<?>) server.client().call("EVENT.READGROUP", group, "w", "COUNT", "3");
    call(
        server,
        "EVENT.NACK %s w %s PARK".formatted(group, ((List<?>) events.getFirst()).getFirst()));
    call(server, "EVENT.ACK %s w %s".formatted(group, ((List<?>) events.getLast()).getFirst()));
  }

  private static String groupsOf(Hydrion server) {
    return Stream.of("LIST", "PENDING early", "PARKED early", "PENDING late", "PARKED late")
        .map(words -> call(server, "EVENT.GROUP " + words).replaceAll("idle, \\d+", ""))
        .toList()
        .toString();
  }

  @Test
  void eventsAndConsumerGroups_keepTheirPositions() throws Exception {
    Hydrion source = server();
    writeEvents(source, "old");
    call(source, "EVENT.GROUP CREATE early");
    work(source, "early");
    Hydrion target = server();
    Running running = follow(deployment(source.port()), deployment(target.port()), switching());
    writeEvents(source, "new");
    call(source, "EVENT.GROUP CREATE late FROM 3");
    work(source, "late");
    running.finish();
    assertThat(eventsOf(target)).isEqualTo(eventsOf(source)).contains("metadata, m", "truncated");
    assertThat(groupsOf(target)).isEqualTo(groupsOf(source)).contains("pending, 1, parked, 1");
    assertThat(output()).contains("all 0 keys and 14 events are the same");
  }

  @Test
  void purgedStreams_beginAgainOnTheTargetToo() throws Exception {
    Hydrion source = server();
    writeEvents(source, "old");
    call(source, "DISK.PURGE");
    writeEvents(source, "middle");
    Hydrion target = server();
    Running running = follow(deployment(source.port()), deployment(target.port()), switching());
    call(source, "DISK.PURGE");
    call(source, "EVENT.APPEND gone again");
    running.finish();
    assertThat(call(target, "EVENT.READ gone"))
        .isEqualTo(call(source, "EVENT.READ gone"))
        .contains("version, 0");
  }

  @Test
  @Integration
  void group_isSpreadOverACluster_throughAFailover_andGatheredAgain() throws Exception {
    TestGroup source = group();
    writeEvents(source.first, "old");
    call(source.first, "EVENT.GROUP CREATE early");
    Hydrion target = cluster(2).getFirst();
    Deployment from = deployment(source.witness.port());
    follow(from, target).assertFailsWith("--skip-consumer-groups");

    Running running =
        follow(
            from,
            deployment(target.port()),
            new LiveImport.Options(UserRules.Mode.ADD, 0, true, List.of(), true, directory));
    source.failOver();
    writeEvents(source.second, "new");
    running.finish();
    assertThat(output()).contains("consumer groups were left behind");
    assertThat(eventsOf(target)).isEqualTo(eventsOf(source.second));

    Hydrion single = server();
    running = follow(deployment(target.port()), single);
    writeEvents(target, "last");
    running.finish();
    assertThat(eventsOf(single).replaceAll("position, \\d+", ""))
        .isEqualTo(eventsOf(target).replaceAll("position, \\d+", ""));
  }

  @Test
  @Integration
  void consumerGroupThatTheTargetCannotTake_failsTheImport() throws Exception {
    Hydrion source = server();
    call(source, "EVENT.GROUP CREATE early");
    Hydrion used = server();
    call(used, "EVENT.GROUP CREATE earlier");
    call(used, "EVENT.GROUP DESTROY earlier");
    Running running = follow(deployment(source.port()), deployment(used.port()), switching());
    running.tool().finish();
    running.assertFailsWith("the consumer groups differ");

    call(source, "EVENT.GROUP DESTROY early");
    running =
        follow(deployment(source.port()), deployment(cluster(1).getFirst().port()), switching());
    call(source, "EVENT.GROUP CREATE late");
    running.tool().finish();
    running.assertFailsWith("--skip-consumer-groups");
  }
}
