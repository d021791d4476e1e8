package io.hydrion.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ByteSpoolTest {
  @TempDir Path directory;

  @Test
  void bytes_comeOutInOrder_acrossFiles_whichAreDeleted() throws IOException {
    Random random = new Random(1);
    byte[] all = new byte[5000];
    random.nextBytes(all);
    ByteArrayOutputStream read = new ByteArrayOutputStream();
    byte[] part = new byte[300];
    try (ByteSpool spool = new ByteSpool(directory, 100)) {
      assertThat(spool.await(1)).isFalse();
      for (int at = 0, n; at < all.length; at += n) {
        n = Math.min(1 + random.nextInt(250), all.length - at);
        spool.write(all, at, n);
        read.write(part, 7, spool.read(part, 7, random.nextInt(250)));
      }
      spool.end();
      for (int n; (n = spool.read(part, 0, part.length)) >= 0; ) {
        read.write(part, 0, n);
      }
      assertThat(directory).isEmptyDirectory();
    }
    assertThat(read.toByteArray()).isEqualTo(all);
  }

  @Test
  void folderThatCannotBeWritten_isNamed() {
    try (ByteSpool spool = new ByteSpool(directory.resolve("missing"))) {
      assertThatThrownBy(() -> spool.write(new byte[1], 0, 1))
          .hasMessageContainingAll("missing", "--spool-dir");
    }
  }
}
