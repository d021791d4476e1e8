package io.hydrion.store.tier;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskTierTest {
  private static final int KEYS = 60;
  private static final byte[] END = {KEYS};

  @TempDir Path directory;

  private StorageEngine open(String name) throws IOException {
    return new RocksProvider().open(Files.createDirectory(directory.resolve(name)), 64 << 20);
  }

  private static void putEveryOther(DiskTier disk, int first) {
    for (int i = first; i < KEYS; i += 2) {
      disk.put(new byte[] {(byte) i}, new byte[1000 * i], new byte[100_000], 0, 100_000);
    }
  }

  private static List<Integer> keys(DiskTier disk) {
    List<Integer> keys = new ArrayList<>();
    disk.current().scan(Bytes.EMPTY, END, (key, value) -> keys.add((int) key[0]));
    return keys;
  }

  @Test
  void scanOfLargeValues_readsAFewAtATime_andMissesNone() throws IOException {
    StorageEngine engine = open("lower");
    DiskTier disk = new DiskTier(engine, directory, null);
    try {
      putEveryOther(disk, 0);
      assertThat(engine.current().scan(Bytes.EMPTY, END, KEYS)).hasSize(3);
      assertThat(keys(disk)).hasSize(KEYS / 2);
      disk.overlay(open("upper"));
      putEveryOther(disk, 1);
      assertThat(keys(disk)).isEqualTo(IntStream.range(0, KEYS).boxed().toList());
    } finally {
      disk.close();
    }
  }
}
