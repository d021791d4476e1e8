package io.hydrion.execution;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.engine.Engine;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import io.hydrion.util.Bytes;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Tests commands whose arguments are in separate buffers, as happens to any argument that is large.
 */
@Integration
class DetachedArgumentsTest {
  private static final int WAITS =
      CommandFlags.BLOCKING
          | CommandFlags.NO_MULTI
          | CommandFlags.UNDECLARED_KEYS
          | CommandFlags.PUBSUB;

  @Test
  void commandsOfTheTranscripts_replyAndStoreTheSame() throws Exception {
    List<String> lines = new ArrayList<>();
    try (Stream<Path> all = Files.walk(Path.of(getClass().getResource("/transcripts").toURI()))) {
      for (Path file : all.filter(Files::isRegularFile).sorted().toList()) {
        lines.addAll(Files.readAllLines(file));
      }
    }
    int compared = 0;
    try (Engine first = TestClient.newEngine(new ManualClock());
        Engine second = TestClient.newEngine(new ManualClock())) {
      TestClient plain = new TestClient(first);
      TestClient detached = new TestClient(second);
      for (String line : lines) {
        String[] words = line.startsWith("## ") ? new String[] {"FLUSHALL"} : line.split(" ");
        byte[] name = Bytes.utf8(words[0]);
        CommandSpec command = first.context().commands().find(name, 0, name.length);
        if (command != null && (line.startsWith("## ") || isComparable(command, line))) {
          assertThat(detached.callDetached(words)).as(line).isEqualTo(plain.call(words));
          compared++;
        }
      }
    }
    assertThat(compared).isGreaterThan(5000);
  }

  private static boolean isComparable(CommandSpec command, String line) {
    return !command.keySpecs().isEmpty()
        && !command.has(WAITS)
        && !Set.of("migrate", "watch").contains(command.name())
        && line.chars().allMatch(c -> c < 128);
  }
}
