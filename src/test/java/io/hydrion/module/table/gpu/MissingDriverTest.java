package io.hydrion.module.table.gpu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.hydrion.CommandException;
import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.OS;

@Integration
class MissingDriverTest {
  private static final String WHY = "no GPU: NVIDIA's driver (libcuda.so.1) is not installed";
  private static final String COUNT = " 1 t GROUPBY 0 REDUCE COUNT *";

  private static Object run(HydrionClient client, String line) {
    return client.call(line.split(" "));
  }

  @Test
  void everyServerOfAJvm_usesTheCpu_andSaysWhy() throws IOException {
    assumeTrue(OS.LINUX.isCurrentOs() && !CudaDriver.exists(), "needs Linux without a driver");
    for (int i = 0; i < 2; i++) {
      try (Hydrion server = Hydrion.start(Config.builder().port(0).build());
          HydrionClient client = server.newClient()) {
        run(client, "TABLE.CREATE t SCHEMA 1 a I64");
        run(client, "TABLE.INSERT t ROWS 2 5 6");
        run(client, "TABLE.PIN t GPU");
        assertThat(((List<?>) run(client, "TABLE.QUERY" + COUNT)).get(2))
            .isEqualTo(List.of(List.of(2L)));
        assertThat((byte[]) run(client, "TABLE.EXPLAIN" + COUNT))
            .asString(StandardCharsets.UTF_8)
            .contains("CPU: " + WHY);
        assertThat((byte[]) run(client, "INFO gpu"))
            .asString(StandardCharsets.UTF_8)
            .contains("gpu_state:absent", "gpu_failed:0", "gpu_fallbacks_failure:0");
        for (String line : List.of("TABLE.QUERY" + COUNT, "CODEC.ENCODE PACK 12345678")) {
          assertThatThrownBy(() -> run(client, line + " DEVICE GPU"))
              .isInstanceOfSatisfying(
                  CommandException.class,
                  e -> assertThat(e.reply()).isEqualTo("ERR DEVICE GPU: " + WHY));
        }
      }
    }
  }
}
