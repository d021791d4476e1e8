package io.hydrion.command.info;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import io.hydrion.testing.SideBySide;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.util.SafeEncoder;

/**
 * Tests that the server's reports, such as INFO, contain all of Redis's fields in the same order.
 */
@Integration
class ReportedFieldsTest {
  private static SideBySide servers;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    servers = SideBySide.start(directory);
  }

  @AfterAll
  static void stop() throws Exception {
    SideBySide.close(servers);
  }

  private static Jedis hydrion() {
    return new Jedis("127.0.0.1", servers.hydrionPort());
  }

  private static Jedis redis() {
    return new Jedis("127.0.0.1", servers.redisPort);
  }

  private static List<String> infoFields(Jedis client, String section) {
    client.flushAll();
    client.configResetStat();
    client.set("k", "v");
    return new ArrayList<>(
        client
            .info(section)
            .lines()
            .map(line -> line.replaceFirst(":.*", ""))
            .filter(name -> !name.contains("|")) // Redis lists commands in arbitrary order
            .toList());
  }

  @Test
  void info_hasTheFieldsOfRedis() {
    try (Jedis hydrion = hydrion();
        Jedis redis = redis()) {
      List<String> expected = infoFields(redis, "everything");
      expected.removeAll(List.of("gcc_version", "module"));
      assertThat(infoFields(hydrion, "everything")).containsSubsequence(expected);
      assertThat(infoFields(hydrion, "")).doesNotContain("# Debug", "# Commandstats");
    }
  }

  @Test
  void clientInfo_hasTheFieldsOfRedis() {
    try (Jedis hydrion = hydrion();
        Jedis redis = redis()) {
      String anyValue = "=\\S*";
      assertThat(hydrion.clientInfo().replaceAll(anyValue, ""))
          .isEqualTo(
              redis.clientInfo().replaceAll(anyValue, "").strip()
                  + " tot-net-in tot-net-out tot-cmds\n");
    }
  }

  /** Returns, for each command, the syntax hints that redis-cli shows while it is typed. */
  private static Map<String, List<String>> hints(Jedis client) {
    Map<String, List<String>> hints = new HashMap<>();
    List<?> docs = (List<?>) client.sendCommand(Protocol.Command.COMMAND, "DOCS");
    for (int i = 0; i < docs.size(); i += 2) {
      List<String> words = new ArrayList<>();
      addWords(docs.get(i + 1), words);
      hints.put(SafeEncoder.encode((byte[]) docs.get(i)), words);
    }
    return hints;
  }

  private static void addWords(Object map, List<String> to) {
    List<?> fields = (List<?>) map;
    boolean isToken = false; // for a pure-token argument, redis-cli shows only the token
    for (int i = 0; i < fields.size(); i += 2) {
      String name = SafeEncoder.encode((byte[]) fields.get(i));
      if (name.equals("type")) {
        isToken = SafeEncoder.encode((byte[]) fields.get(i + 1)).equals("pure-token");
      } else if (name.equals("token") || (name.equals("display_text") && !isToken)) {
        to.add(SafeEncoder.encode((byte[]) fields.get(i + 1)));
      } else if (name.equals("arguments")) {
        ((List<?>) fields.get(i + 1)).forEach(argument -> addWords(argument, to));
      }
    }
  }

  @Test
  void commandDocs_giveTheHintsOfRedis() {
    try (Jedis hydrion = hydrion();
        Jedis redis = redis()) {
      Map<String, List<String>> own = hints(hydrion);
      Map<String, List<String>> expected = hints(redis);
      expected.keySet().retainAll(own.keySet());
      assertThat(expected).hasSizeGreaterThan(200);
      expected.forEach(
          (command, words) -> assertThat(own.get(command)).as(command).containsSubsequence(words));
    }
  }

  private static long figure(Jedis client, String section, String name) {
    return client
        .info(section)
        .lines()
        .filter(line -> line.startsWith(name + ":"))
        .mapToLong(line -> Long.parseLong(line.substring(name.length() + 1)))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void eventLoop_cyclesAreCounted() {
    try (Jedis client = hydrion()) {
      client.configResetStat();
      Pipeline pipeline = client.pipelined();
      for (int i = 0; i < 50; i++) {
        pipeline.set("k", "v");
      }
      pipeline.sync();
      assertThat(figure(client, "debug", "eventloop_cmd_per_cycle_max")).isBetween(2L, 50L);
      long cycles = figure(client, "stats", "eventloop_cycles");
      assertThat(figure(client, "stats", "eventloop_cycles")).isGreaterThan(cycles);
      long commands = figure(client, "stats", "eventloop_duration_cmd_sum");
      assertThat(commands).isPositive();
      assertThat(figure(client, "stats", "eventloop_duration_sum"))
          .isGreaterThanOrEqualTo(commands);
      client.configResetStat();
      assertThat(figure(client, "debug", "eventloop_cmd_per_cycle_max")).isLessThan(2);
    }
  }
}
