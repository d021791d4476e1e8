package io.hydrion.store.tier;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.testing.Integration;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Integration
class RocksEngineTest {
  private static final long MEMORY = 4 << 20;

  @TempDir Path directory;

  private static byte[] key(int number) {
    return new byte[] {(byte) number};
  }

  @Test
  void salvageKeys_listsThoseOfMemoryAndOfIntactFiles_alsoWithLargeValues() throws IOException {
    try (StorageEngine engine = RocksEngine.open(directory, MEMORY)) {
      engine.put(key(2), new byte[10]);
      engine.put(key(4), new byte[100_000]);
      engine.put(key(7), new byte[10]);
    }
    try (StorageEngine engine = RocksEngine.open(directory, MEMORY)) {
      engine.put(key(1), new byte[10]);
      engine.put(key(9), new byte[10]);
    }
    try (Stream<Path> files = Files.list(directory);
        RandomAccessFile newest =
            new RandomAccessFile(
                files
                    .filter(file -> file.toString().endsWith(".sst"))
                    .max(Comparator.naturalOrder())
                    .orElseThrow()
                    .toFile(),
                "rw")) {
      newest.writeLong(-1);
    }

    try (StorageEngine engine = RocksEngine.open(directory, MEMORY)) {
      engine.put(key(3), new byte[10]);
      StorageEngine.Reader reader = engine.current();

      assertThatThrownBy(() -> reader.scan(key(0), key(10), 9)).isInstanceOf(IOException.class);
      assertThat(reader.salvageKeys(key(0), key(10), 9))
          .containsExactly(key(2), key(3), key(4), key(7));
      assertThat(reader.salvageKeys(key(0), key(10), 2)).containsExactly(key(2), key(3));
      assertThat(reader.salvageKeys(key(3), key(7), 9)).containsExactly(key(3), key(4));
      assertThat(reader.get(key(4))).hasSize(100_000);
    }
  }
}
