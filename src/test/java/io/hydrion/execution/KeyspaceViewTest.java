package io.hydrion.execution;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSocket;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that commands on a whole database see all of its shards at the same moment. */
class KeyspaceViewTest {
  @TempDir Path directory;

  /** In Redis, the only key is always seen exactly once. */
  @ParameterizedTest
  @ValueSource(strings = {"DBSIZE", "KEYS *"})
  @Integration
  void onlyKey_renamedBackAndForthOnAnotherThread_isSeenOnce(String command) throws Exception {
    try (GatedServer server = new GatedServer(directory, "io-threads", "2")) {
      String first = server.keyOfEachShard().getFirst();
      String last = server.keyOfEachShard().getLast();
      server.run("SET " + first + " 1");
      String[][] renames = new String[500][];
      String[][] reads = new String[renames.length][];
      for (int i = 0; i < renames.length; i++) {
        renames[i] = new String[] {"RENAME", i % 2 == 0 ? first : last, i % 2 == 0 ? last : first};
        reads[i] = command.split(" ");
      }
      TestSocket renamer = server.connect();
      TestSocket reader = server.connect();
      for (int round = 0; round < 40; round++) {
        renamer.send(renames);
        reader.send(reads);
        assertThat(renamer.read(renames.length)).containsOnly("OK");
        assertThat(reader.read(reads.length).stream().distinct())
            .isSubsetOf(1L, List.of(first), List.of(last));
      }
    }
  }
}
