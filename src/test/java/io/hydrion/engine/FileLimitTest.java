package io.hydrion.engine;

import static io.hydrion.config.Directives.MAXCLIENTS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import org.junit.jupiter.api.Test;

class FileLimitTest {
  private final Settings settings = new Settings(Config.builder().set("io-threads", "2").build());

  @Test
  void lowLimit_lowersMaxclients_forGood() {
    FileLimit.apply(settings, 1024);

    assertThat(settings.get(MAXCLIENTS)).isEqualTo(628);
    assertThat(settings.set("maxclients", "629")).contains("try with 628");
    assertThat(settings.set("maxclients", "100")).isNull();
  }

  @Test
  void highOrUnknownLimit_changesNothing() {
    FileLimit.apply(settings, Long.MAX_VALUE);
    FileLimit.apply(settings, 20_000);

    assertThat(settings.get(MAXCLIENTS)).isEqualTo(10_000);
  }

  @Test
  void limitWithoutAPlaceForClients_stopsTheStart() {
    assertThatThrownBy(() -> FileLimit.apply(settings, 200))
        .hasMessageContaining("'ulimit -n' of 200");
  }
}
