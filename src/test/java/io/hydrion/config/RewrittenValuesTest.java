package io.hydrion.config;

import static io.hydrion.config.Directives.REPLICAOF;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.RandomBytes;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.text.ConfigText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Whatever CONFIG SET or REPLICAOF accepts comes back unchanged from the rewritten file. */
class RewrittenValuesTest {
  private final Random random = new Random(TestSeed.get());

  private String word() {
    return ConfigText.fromByteString(RandomBytes.word(random));
  }

  @Test
  void rewrite_keepsAnyBytesInEveryDirective(@TempDir Path directory) throws IOException {
    Path file = Files.createFile(directory.resolve("a.conf"));
    Set<String> accepted = new TreeSet<>();
    for (int round = 0; round < TestEffort.times(40); round++) {
      Files.writeString(file, "enable-protected-configs yes\n");
      Settings live = new Settings(Config.builder().file(file).build());
      for (Directive<?> directive : Directive.all()) {
        String value = List.of(word(), word() + " " + word(), word() + "=1").get(random.nextInt(3));
        if (live.set(directive.name(), value) == null) {
          accepted.add(directive.name());
        }
      }
      live.update(REPLICAOF, word().replace(" ", "") + " 6379");
      assertThat(live.rewrite()).isNull();
      Settings restarted = new Settings(Config.builder().file(file).build());
      for (Directive<?> directive : Directive.all()) {
        if (!directive.statement()) {
          assertThat(restarted.text(directive))
              .as(directive.name())
              .isEqualTo(live.text(directive));
        }
      }
    }
    assertThat(accepted).contains("requirepass", "masterauth", "bind", "maxcommands-users");
  }

  @Test
  void rewriteDuringAnImport_leavesItsModeOut(@TempDir Path directory) throws IOException {
    Path file = Files.createFile(directory.resolve("a.conf"));
    Settings live = new Settings(Config.builder().file(file).build());
    assertThat(live.set("import-mode", "yes")).isNull();
    assertThat(live.rewrite()).isNull();
    assertThat(Files.readString(file)).doesNotContain("import-mode");
  }
}
