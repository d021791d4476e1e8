package io.hydrion.config;

import static io.hydrion.config.Directives.BIND;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the commented example configuration, conf/hydrion.conf, is accurate. */
class HydrionConfTest {
  private static final Path FILE = Path.of("conf", "hydrion.conf");

  @Test
  void file_starts_withoutWarningAndOnlyOnLoopback() {
    Config config = Config.builder().file(FILE).build();
    assertThat(config.warnings()).isEmpty();
    assertThat(new Settings(config).get(BIND)).containsExactly("127.0.0.1", "-::1");
    for (Directive<?> directive : Directive.all()) {
      if (!directive.name().equals("bind") && !directive.name().equals("dir")) {
        assertThat(new Settings(config).value(directive))
            .as(directive.name())
            .isEqualTo(directive.defaultValue());
      }
    }
  }

  @Test
  void linesThatAreCommentedOut_haveTheDefaults(@TempDir Path directory) throws Exception {
    String active = Files.readString(FILE).replaceAll("(?m)^#(?=[a-z])", "");
    Path file = Files.writeString(directory.resolve("all.conf"), active);
    Settings settings = new Settings(Config.builder().file(file).build());
    Settings defaults = new Settings(Config.builder().build());
    for (Directive<?> directive : Directive.all()) {
      if (directive.support() == Directive.Support.SUPPORTED && !directive.statement()) {
        assertThat(settings.isExplicit(directive)).as(directive.name()).isTrue();
        assertThat(settings.value(directive))
            .as(directive.name())
            .isEqualTo(defaults.value(directive));
      }
    }
  }

  @Test
  void manual_explainsEveryDirectiveThatHasAnEffect() {
    assertThat(
            DirectiveManual.sections().stream()
                .flatMap(section -> section.entries().stream())
                .map(entry -> entry.directive().name()))
        .as("the entries of directives.txt")
        .containsExactlyInAnyOrderElementsOf(
            Directive.all().stream()
                .filter(directive -> directive.support() == Directive.Support.SUPPORTED)
                .map(Directive::name)
                .toList());
  }

  @Test
  void file_isNarrowEnoughToRead() throws Exception {
    assertThat(Files.readAllLines(FILE)).allMatch(line -> line.length() <= 88);
  }
}
