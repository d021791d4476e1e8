package io.hydrion.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import io.hydrion.testing.Program;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs what the tour shows of HTTP, as it is written there; only the ports are others. */
@Timeout(60)
@Integration
class TourTest {
  private static final String FENCE = "```";

  @TempDir Path directory;

  /**
   * A command of a shell.
   *
   * @param output what the tour says that it prints; null when it does not
   */
  private record Example(String command, String output) {}

  /** The examples of all code blocks with curl. A command goes on while a quote is open. */
  private static List<Example> examples() throws IOException {
    List<Example> all = new ArrayList<>();
    String[] parts = Files.readString(Path.of("docs/tour.md")).split(FENCE);
    for (int i = 1; i < parts.length; i += 2) {
      if (parts[i].startsWith("\n") && parts[i].contains("curl ")) {
        String open = "";
        for (String line : parts[i].substring(1).split("\n")) {
          open += line;
          if (line.startsWith("# ")) {
            all.add(new Example(all.removeLast().command, line.substring(2)));
            open = "";
          } else if (open.chars().filter(c -> c == '\'').count() % 2 == 0) {
            all.add(new Example(open, null));
            open = "";
          }
        }
        assertThat(open).isEmpty();
      }
    }
    return all;
  }

  @Test
  void examples_doWhatTheTourSays() throws Exception {
    int curls = 0;
    try (HttpServerFixture http = new HttpServerFixture()) {
      for (Example example : examples()) {
        String command =
            example
                .command
                .replace("localhost:9080", "127.0.0.1:" + http.server.httpPort())
                .replace("redis-cli", "redis-cli -e -p " + http.server.port());
        if (!command.startsWith("grpcurl ")) {
          run(command, example.output);
          curls += command.startsWith("curl ") ? 1 : 0;
        }
      }
    }
    assertThat(curls).isGreaterThanOrEqualTo(15);
  }

  private void run(String command, String expected) throws Exception {
    Process process =
        Program.shell("exec " + command, Program.CURL, Program.REDIS_CLI)
            .directory(directory.toFile())
            .redirectError(directory.resolve("errors").toFile())
            .start();
    try (BufferedReader out =
        new BufferedReader(
            new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8))) {
      if (command.startsWith("curl -N ")) { // goes on for ever
        assertThat(out.readLine()).as(command).matches("(id|data): .*");
        return;
      }
      List<String> lines = out.lines().toList();
      assertThat(process.waitFor()).as("%s: %s", command, lines).isZero();
      assertThat(String.join("\n", lines)).as(command).doesNotContain("\"error\"");
      if (expected != null) {
        assertThat(lines).as(command).containsExactly(expected);
      }
    } finally {
      process.destroyForcibly();
    }
  }
}
