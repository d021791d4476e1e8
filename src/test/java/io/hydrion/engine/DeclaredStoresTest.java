package io.hydrion.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.config.value.StoreDefinition;
import io.hydrion.testing.StoreServers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests stores that are declared with {@code store} statements in the configuration. */
class DeclaredStoresTest extends StoreServers {
  private Path file(String name, String content) throws IOException {
    return Files.writeString(directory.resolve(name), content);
  }

  private Hydrion startWith(Path file) {
    return Hydrion.start(
        Config.builder().file(file).port(0).bind("127.0.0.1").dir(directory).build());
  }

  @Test
  void rewrite_keepsWhatHasBeenAlteredOrDropped() throws IOException {
    Path file =
        file("a.conf", "appendonly yes\nstore gone\nstore kept ttl 5\nstore default ttl 9\n");
    try (Hydrion server = startWith(file)) {
      for (String command :
          List.of(
              "STORE.DROP gone",
              "STORE.ALTER kept TTL 7 POLICY session:idle=60",
              "STORE.CREATE late TTL 1")) {
        run(server.client(), command);
      }
      check(server.client(), "CONFIG REWRITE", "OK");
      check(server.client(), "STORE.ALTER late TTL 2", "OK");
    }
    assertThat(Files.readAllLines(file))
        .filteredOn(line -> line.startsWith("store"))
        .containsExactly(
            "store kept number 17 policy session:idle=60 ttl 7", "store default ttl 9");
    try (Hydrion server = startWith(file)) {
      check(server.client(), "STORE.LIST", List.of("default", 0L, "kept", 17L, "late", 18L));
      assertThat(number(server, "kept", "ttl")).isEqualTo(7);
      assertThat(number(server, "late", "ttl")).isEqualTo(2);
    }
  }

  @Test
  void rewrite_keepsTheStatementsThatAReplicaHasNotApplied() throws IOException {
    Path file = file("a.conf", "replicaof 127.0.0.1 1\nstore s ttl 5\nstore default ttl 9\n");
    try (Hydrion server = startWith(file)) {
      check(server.client(), "CONFIG REWRITE", "OK");
    }
    assertThat(Files.readAllLines(file)).contains("store s ttl 5", "store default ttl 9");
  }

  @Test
  void everySource_declaresStores() throws IOException {
    for (Config.Builder source :
        List.of(
            Config.builder().file(file("a.yaml", "store:\n  a: {ttl: 5, persist: no}\n  b:\n")),
            Config.builder().file(file("b.yaml", "store:\n  - a ttl 5 persist no\n  - b\n")),
            Config.builder()
                .file(file("c.json", "{\"store\":{\"a\":{\"ttl\":5,\"persist\":false},\"b\":{}}}")),
            Config.builder().environment(Map.of("HYDRION_STORE", "a ttl 5 persist no\nb")),
            Config.builder()
                .arguments(List.of("--store", "a", "ttl", "5", "persist", "no", "--store", "b")),
            Config.builder().arguments(List.of("--store", "a ttl 5 persist no", "--store", "b")))) {
      assertThat(new Settings(source.build()).declaredStores())
          .containsExactly(StoreDefinition.of("a ttl 5 persist no"), StoreDefinition.of("b"));
    }
  }
}
