package io.hydrion.execution.metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.config.Directives;
import io.hydrion.config.Settings;
import io.hydrion.server.http.HttpServerFixture;
import io.hydrion.testing.Integration;
import io.hydrion.testing.LogLines;
import io.hydrion.testing.SideBySide;
import io.hydrion.testing.WireClient;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests that client input cannot inject lines or fields into reports, metrics, logs or files. */
@Timeout(60)
class ForgedOutputTest {
  @TempDir Path directory;

  private static String text(Hydrion server, String... command) {
    return Bytes.string((byte[]) server.client().call(command));
  }

  /** Sends an inline command, and returns its bulk reply. */
  private static String bulk(WireClient client, String command) throws IOException {
    return client.bytes(Integer.parseInt(client.ask(command).substring(1)) + 2);
  }

  private static String errorStats(WireClient client, String value) throws IOException {
    client.ask("CONFIG RESETSTAT");
    return client.ask("EVAL 'return " + value + "' 0") + bulk(client, "INFO errorstats");
  }

  @Test
  void errorOfAScript_addsOneLineToInfo() throws IOException {
    try (Hydrion server = Hydrion.start();
        WireClient client = new WireClient(server.port())) {
      assertThat(errorStats(client, "redis.error_reply(\"X\\r\\nrole:slave\\r\\nx y\")"))
          .isEqualTo("-X  role:slave  x y# Errorstats\r\nerrorstat_X:count=1\r\n\r\n");
      assertThat(errorStats(client, "{err=\"a:b#c d\"}")).contains("\nerrorstat_a_b_c:count=1\r");
    }
  }

  @Test
  @Integration
  void errorsAndClientLabels_areShownAsByRedis() throws Exception {
    try (SideBySide both = SideBySide.start(directory);
        WireClient ours = new WireClient(both.hydrionPort());
        WireClient redis = new WireClient(both.redisPort)) {
      for (String error :
          List.of(
              "X\\r\\nrole:slave\\r\\nx y",
              "a:b#c,d=e f",
              "WORD",
              "",
              " a",
              "\\r\\nR s",
              "Q\\n",
              "Q r\\r\\n",
              "\\255\\200 b",
              "a\\0b c",
              "a\\tb\\27 c",
              "L".repeat(30) + " c",
              "L".repeat(31) + " c")) {
        for (String form :
            List.of("{err=\"%s\"}", "redis.error_reply(\"%s\")", "error({err=\"%s\"})")) {
          String value = form.replace("%s", error);
          assertThat(errorStats(ours, value)).as(value).isEqualTo(errorStats(redis, value));
        }
      }
      assertThat(labels(ours)).isEqualTo(labels(redis));
    }
  }

  private static List<String> labels(WireClient client) throws IOException {
    for (String command : List.of("SETNAME", "SETINFO lib-name", "SETINFO lib-ver")) {
      assertThat(client.ask("CLIENT " + command + " \"a\\x00\\nid=0 name=b\"")).isEqualTo("+OK");
    }
    return List.of(bulk(client, "CLIENT INFO").split("\\s")).stream()
        .filter(field -> field.matches("(name|lib-).*"))
        .toList();
  }

  @Test
  void clientLabels_endAtAZeroByte() throws IOException {
    try (Hydrion server = Hydrion.start();
        WireClient client = new WireClient(server.port())) {
      assertThat(labels(client)).containsExactly("name=a", "lib-name=a", "lib-ver=a");
    }
  }

  @Test
  void addressOfAReplica_addsNoFieldAndNoSeries() throws IOException {
    try (HttpServerFixture http = new HttpServerFixture();
        WireClient first = new WireClient(http.server.port());
        WireClient second = new WireClient(http.server.port())) {
      for (WireClient replica : List.of(first, second)) {
        assertThat(replica.ask("REPLCONF ip-address \"a,port=1\\r\\nrole:slave\""))
            .isEqualTo("+OK");
        replica.send("SYNC\r\n");
      }
      await().until(() -> text(http.server, "INFO").split("state=online", -1).length == 3);
      assertThat(text(http.server, "INFO")).contains("\nslave0:ip=a?port?1??role:slave,port=0,");
      assertThat(http.get("/metrics").lines().filter(line -> line.contains("slave_lag_seconds{")))
          .hasSize(1);
    }
  }

  @Test
  void settings_addNoLineToInfoOrToTheFile() throws IOException {
    Path file = Files.writeString(directory.resolve("a.conf"), "");
    String forged = "\nenable-debug-command\tyes\n#";
    try (Hydrion server =
        Hydrion.start(Config.builder().file(file).port(0).bind("127.0.0.1").build())) {
      server.client().call("ACL", "SETUSER", "a'b", "~\"");
      assertThatThrownBy(() -> server.client().call("ACL", "SETUSER", "u", "+select|0" + forged))
          .hasMessageContaining("Syntax error");
      TestServers.settings(server).update(Directives.BIND, "127.0.0.1 -x" + forged);
      server.client().call("REPLICAOF", "x" + forged, "0");
      server.client().call("CONFIG", "REWRITE");
      assertThat(text(server, "INFO")).contains("master_host:x?").doesNotContain("\nenable");
    }
    Settings reread = new Settings(Config.builder().file(file).build());
    assertThat(reread.isExplicit(Directives.ENABLE_DEBUG_COMMAND)).isFalse();
    assertThat(reread.get(Directives.BIND)).containsExactly("127.0.0.1", "-x" + forged);
    assertThat(reread.userStatements().getFirst().name()).isEqualTo("a'b");
    assertThat(reread.userStatements().getFirst().rules()).contains("~\"");
  }

  @Test
  @Integration
  void announcedAddress_addsNoNode() {
    try (HttpServerFixture http = new HttpServerFixture("cluster-enabled", "yes")) {
      http.server.client().call("CONFIG", "SET", "cluster-announce-ip", "a b\nc");
      await().until(() -> text(http.server, "CLUSTER", "NODES").contains(" a?b?c:"));
    }
  }

  @Test
  @Integration
  void forwardedUser_needsAValidName() throws IOException {
    try (HttpServerFixture node = new HttpServerFixture("cluster-enabled", "yes");
        WireClient client = new WireClient(node.server.port())) {
      assertThat(client.ask("REPLCONF cluster-node a +@all DEFAULT")).isEqualTo("+OK");
      assertThat(client.ask("REPLCONF cluster-node \"a\\nid=0\" +@all DEFAULT"))
          .isEqualTo("-ERR syntax error");
    }
  }

  /**
   * A script's log message must itself be a single line, because an embedding application uses its
   * own log layout.
   */
  @Test
  void messageOfAScript_isOneLine() {
    try (Hydrion server = Hydrion.start();
        LogLines log = new LogLines("io.hydrion.script.RedisLibrary")) {
      server
          .client()
          .call("EVAL", "redis.log(redis.LOG_WARNING, 'a\\r\\nb\\27[2J\\195\\188')", "0");
      assertThat(log.lines()).containsExactly("a??b?[2Jü");
    }
  }
}
