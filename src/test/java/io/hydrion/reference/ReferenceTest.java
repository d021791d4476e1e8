package io.hydrion.reference;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.reference.Examples.Example;
import io.hydrion.testing.Integration;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that the generated reference pages and {@code conf/hydrion.conf} are up to date, or
 * regenerates them on request.
 */
class ReferenceTest {
  private static final String REGENERATE =
      "mvn -Pquick test -Dtest=ReferenceTest -Dhydrion.reference.write";
  private static final boolean WRITES = System.getProperty("hydrion.reference.write") != null;

  private static final Path FOLDER = Path.of("docs/reference");
  private static final Path GROUPS = FOLDER.resolve("commands");

  /**
   * The command groups that Redis provides in modules or in Sentinel, and that its command list
   * therefore omits.
   */
  private static final Set<String> MODULES =
      Set.of(
          "json",
          "bloom",
          "cuckoo",
          "cms",
          "topk",
          "tdigest",
          "vectorset",
          "search",
          "timeseries",
          "sentinel");

  private static CommandPages commands;

  @BeforeAll
  static void readCommands() throws IOException {
    commands = new CommandPages();
  }

  private static void check(Path file, String generated) throws IOException {
    if (WRITES) {
      Files.createDirectories(file.getParent());
      Files.writeString(file, generated);
    }
    compare(file, generated, text -> text);
  }

  private static void compare(Path file, String generated, UnaryOperator<String> part)
      throws IOException {
    String text = Files.exists(file) ? Files.readString(file).replace("\r", "") : "";
    List<String> present = part.apply(text).lines().toList();
    List<String> wanted = part.apply(generated).lines().toList();
    for (int i = 0; i < Math.max(present.size(), wanted.size()); i++) {
      assertThat(i < present.size() ? present.get(i) : null)
          .as("%s is stale. To regenerate it, run: %s", file, REGENERATE)
          .isEqualTo(i < wanted.size() ? wanted.get(i) : null);
    }
  }

  @Test
  void configuration() throws IOException {
    check(FOLDER.resolve("configuration.md"), ConfigurationPages.page());
    check(Path.of("conf/hydrion.conf"), ConfigurationPages.file());
  }

  @Test
  void metrics() throws Exception {
    check(FOLDER.resolve("metrics.md"), MetricsPage.page());
  }

  @Test
  void http() throws IOException {
    check(FOLDER.resolve("http.md"), HttpPage.page());
  }

  @Test
  void tools() throws IOException {
    check(FOLDER.resolve("tools.md"), ToolsPage.page());
  }

  @Test
  void commands(@TempDir Path directory) throws IOException {
    check(FOLDER.resolve("commands.md"), commands.index());
    for (String group : commands.groups().keySet()) {
      Path file = GROUPS.resolve(group + ".md");
      String page = commands.page(group, directory, false);
      if (!commands.needsCluster(group)) {
        check(file, page);
      } else if (!WRITES) { // a separate test checks the output of cluster examples
        compare(file, page, text -> text.replaceAll("(?s)" + Examples.ON_CLUSTER + ".*?```", ""));
      }
    }
    try (Stream<Path> files = Files.list(GROUPS)) {
      assertThat(files.map(file -> file.getFileName().toString().replace(".md", "")))
          .as("the groups with a page in %s; delete the others", GROUPS)
          .isSubsetOf(commands.groups().keySet());
    }
  }

  @Test
  @Integration
  void commandsOnACluster(@TempDir Path directory) throws IOException {
    for (String group : commands.groups().keySet()) {
      if (commands.needsCluster(group)) {
        check(GROUPS.resolve(group + ".md"), commands.page(group, directory, true));
      }
    }
  }

  private static Stream<CommandSpec> all() {
    return commands.groups().values().stream().flatMap(List::stream);
  }

  @Test
  void everyRow_hasItsComplexity() {
    assertThat(all().filter(each -> each.complexity().isEmpty()).map(CommandPages::name)).isEmpty();
  }

  @Test
  void commandsThatRedisLacks_haveAReplyAndAnExample() throws IOException {
    Set<String> ofRedis =
        Set.copyOf(Files.readAllLines(Examples.FILE.resolveSibling("redis-commands.txt")));
    List<CommandSpec> own =
        all()
            .filter(each -> !ofRedis.contains(each.fullName()) && !MODULES.contains(each.group()))
            .filter(each -> !each.name().equals("help"))
            .toList();
    Map<String, Example> examples = Examples.read();
    assertThat(examples.keySet())
        .as("the commands in %s", Examples.FILE)
        .containsExactlyInAnyOrderElementsOf(own.stream().map(CommandPages::name).toList());
    for (CommandSpec command : own) {
      String name = CommandPages.name(command);
      if (!command.isSystem()) {
        assertThat(examples.get(name).script())
            .as(name)
            .anyMatch(line -> line.startsWith("> " + name));
      }
    }
  }
}
