package io.hydrion.command.script;

import static io.hydrion.testing.KeptServers.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.SideBySide;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that functions and the writes made by scripts survive a restart. */
class FunctionPersistenceTest {
  private static final String LIBRARY =
      "#!lua name=lib\nredis.register_function('f', function(keys) return 'from ' .. keys[1] end)";

  @TempDir Path directory;

  private Hydrion start(String isLogged) {
    return Hydrion.start(KeptServers.config(directory, "appendonly", isLogged));
  }

  @Test
  void list_matchesLibraryNamesInAnyCase() {
    try (Hydrion server = start("no")) {
      run(server.client(), "FUNCTION", "LOAD", LIBRARY.replace("name=lib", "name=Lib"));
      assertThat(run(server.client(), "FUNCTION", "LIST", "LIBRARYNAME", "lI*")).contains("Lib");
    }
  }

  @ParameterizedTest
  @CsvSource({"no, SAVE", "yes, PING", "yes, DEBUG RELOAD", "yes, DEBUG LOADAOF"})
  void functions_areThereAfterARestart(String isLogged, String command) {
    try (Hydrion server = start(isLogged)) {
      run(server.client(), "FUNCTION", "LOAD", LIBRARY);
      assertThat(run(server.client(), command.split(" "))).isIn("OK", "PONG");
      assertThat(run(server.client(), "FCALL", "f", "1", "k")).isEqualTo("from k");
    }
    try (Hydrion server = start(isLogged)) {
      assertThat(run(server.client(), "FCALL", "f", "1", "k")).isEqualTo("from k");
      assertThat(run(server.client(), "FUNCTION", "DELETE", "lib")).isEqualTo("OK");
      run(server.client(), isLogged.equals("no") ? "SAVE" : "PING");
    }
    try (Hydrion server = start(isLogged)) {
      assertThat(run(server.client(), "FUNCTION", "LIST")).isEqualTo("[]");
    }
  }

  @Test
  void scripts_inAnOldLog_runAgain() throws IOException {
    StringBuilder log = new StringBuilder();
    String script = "redis.call('set', KEYS[1], ARGV[1]) redis.call('incr', 'undeclared')";
    for (String value : new String[] {"1", "2"}) {
      byte[] record = RawSocket.encode("EVAL", script, "1", "a", value);
      log.append(new String(record, java.nio.charset.StandardCharsets.ISO_8859_1));
    }
    Files.writeString(directory.resolve("appendonly.aof"), log);
    try (Hydrion server = start("yes")) {
      assertThat(run(server.client(), "MGET", "a", "undeclared")).isEqualTo("[2, 2]");
    }
  }

  @Test
  @Integration
  void dump_goesToRedisAndBack(@TempDir Path servers) throws Exception {
    SideBySide both = SideBySide.start(servers);
    try (RawSocket redis = new RawSocket(both.redisPort);
        RawSocket hydrion = new RawSocket(both.hydrionPort())) {
      move(hydrion, redis);
      move(redis, hydrion);
    } finally {
      SideBySide.close(both);
    }
  }

  private static void move(RawSocket from, RawSocket to) throws IOException {
    from.call("FUNCTION", "FLUSH");
    to.call("FUNCTION", "FLUSH");
    from.call("FUNCTION", "LOAD", LIBRARY);
    String reply = from.call("FUNCTION", "DUMP");
    String dump = reply.substring(reply.indexOf('\n') + 1, reply.length() - 2);
    assertThat(to.call("FUNCTION", "RESTORE", dump)).isEqualTo("+OK\r\n");
    assertThat(to.call("FCALL", "f", "1", "k")).isEqualTo("$6\r\nfrom k\r\n");
  }

  @Test
  void library_ofAFileThatIsLoadedBesideIt_isInTheWay() {
    try (Hydrion server = start("no")) {
      HydrionClient client = server.client();
      run(client, "FUNCTION", "LOAD", LIBRARY);
      assertThat(run(client, "DEBUG", "RELOAD", "NOFLUSH")).startsWith("-ERR Error trying to load");
      assertThat(run(client, "DEBUG", "RELOAD", "NOFLUSH", "MERGE")).isEqualTo("OK");
      assertThat(run(client, "FCALL", "f", "1", "k")).isEqualTo("from k");
    }
  }
}
