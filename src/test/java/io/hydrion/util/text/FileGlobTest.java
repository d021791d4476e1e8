package io.hydrion.util.text;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileGlobTest {

  @Test
  void files_areFoundInOrderAndHiddenOnesNot(@TempDir Path directory) throws Exception {
    Files.createDirectories(directory.resolve("conf.d"));
    for (String name : new String[] {"b.conf", "a.conf", ".c.conf", "d.txt"}) {
      Files.writeString(directory.resolve("conf.d").resolve(name), "");
    }
    assertThat(FileGlob.files(directory, "c*.d/*.conf"))
        .containsExactly(directory.resolve("conf.d/a.conf"), directory.resolve("conf.d/b.conf"));
    assertThat(FileGlob.files(directory, directory + "/conf.d/[b]*"))
        .containsExactly(directory.resolve("conf.d/b.conf"));
    assertThat(FileGlob.files(directory, "none/*")).isEmpty();
  }
}
