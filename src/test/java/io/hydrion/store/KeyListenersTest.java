package io.hydrion.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.TestServers;
import io.hydrion.testing.CommandTest;
import io.hydrion.util.Bytes;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KeyListenersTest extends CommandTest {
  private static final class Recorder implements KeyListener {
    final Set<String> seen = new LinkedHashSet<>();

    @Override
    public synchronized void keyChanged(int database, Entry entry, Change change) {
      seen.add(change + " " + Bytes.string(entry.copyKey()));
    }

    @Override
    public synchronized void partitionReplaced(
        int shard,
        int database,
        @Nullable Partition before,
        @Nullable Partition after,
        Replacement why,
        long nowMillis) {
      seen.add(why.name());
    }
  }

  @TempDir Path directory;

  @Override
  protected String[] directives() {
    return new String[] {"dir " + directory};
  }

  @Test
  void everyListener_hearsOfEachKindOfChange_untilItIsRemoved() {
    KeyListeners listeners = TestServers.backend(server).context().keyListeners();
    Recorder first = new Recorder();
    Recorder second = new Recorder();
    listeners.add(first);
    listeners.add(second);
    run("SET", "a", "1", "PX", "5");
    clock.advanceMillis(10);
    run("GET", "a");
    for (String command :
        List.of(
            "RPUSH b x",
            "LPOP b",
            "SET c 1",
            "SWAPDB 0 1",
            "DEBUG RELOAD",
            "FLUSHALL",
            "SET d 1",
            "CONFIG SET maxmemory-policy allkeys-random maxmemory 1",
            "SET d 2",
            "CONFIG SET maxmemory 0")) {
      run(command.split(" "));
    }
    listeners.remove(second);
    run("SET", "e", "1");
    assertThat(second.seen)
        .containsExactly(
            "WRITE a",
            "EXPIRY a",
            "WRITE b",
            "DELETE b",
            "WRITE c",
            "SWAP",
            "LOAD",
            "FLUSH",
            "WRITE d",
            "EVICTION d");
    assertThat(first.seen).containsAll(second.seen).contains("WRITE e");
  }
}
