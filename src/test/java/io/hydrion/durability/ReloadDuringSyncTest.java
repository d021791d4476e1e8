package io.hydrion.durability;

import static io.hydrion.testing.KeptServers.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.replication.FakeReplica;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.RawSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a snapshot under the locks of all shards does not wait for one that needs them. */
class ReloadDuringSyncTest {
  @Test
  void debugReload_replies_andTheSyncCompletes(@TempDir Path directory) throws IOException {
    try (Hydrion primary = TestServers.start(KeptServers.config(directory));
        RawSocket admin = new RawSocket(primary.port());
        FakeReplica replica = new FakeReplica(primary.port())) {
      run(primary.client(), "SETRANGE", "string", "600000", "v");
      for (int i = 0; i < 20; i++) {
        run(primary.client(), "RPUSH", "list", "e".repeat(30_000));
      }
      String digest = run(primary.client(), "DEBUG", "DIGEST");
      // Only small keys are delayed: these hold up the sync, and are gone before the reload.
      IntStream.range(0, 100).forEach(i -> run(primary.client(), "SET", "small" + i, "v"));
      run(primary.client(), "CONFIG", "SET", "rdb-key-save-delay", "1000000000");
      replica.send("PSYNC", "?", "-1");
      assertThat(replica.line()).startsWith("+FULLRESYNC ");
      IntStream.range(0, 100).forEach(i -> run(primary.client(), "DEL", "small" + i));

      assertThat(admin.call("DEBUG", "RELOAD")).isEqualTo("+OK\r\n");

      assertThat(run(primary.client(), "DEBUG", "DIGEST")).isEqualTo(digest);
      run(primary.client(), "CONFIG", "SET", "rdb-key-save-delay", "0");
      assertThat(replica.copy()).contains("small", "string", "list");
    }
  }
}
