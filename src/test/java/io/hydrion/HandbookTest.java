package io.hydrion;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.cli.Main;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Checks the links and the quoted code in the documentation. The script src/test/docs/run runs the
 * examples.
 */
class HandbookTest {
  private static final Pattern CODE = Pattern.compile("(?ms)^```.*?^```$|`[^`\n]*`");
  private static final Pattern LINK = Pattern.compile("\\]\\((?!https?:)([^)\\s]+)\\)");
  private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.*)");
  private static final Pattern MENTION = Pattern.compile("\\bdocs/[\\w/-]+\\.md");
  private static final Pattern DECISION = Pattern.compile("[Dd]ecision[\\s*/#]+(\\d+)");
  private static final Pattern EXAMPLE_CLASS =
      Pattern.compile("(?s)```java\n(package example;.*?\nclass (\\w+).*?)```");

  private static List<Path> files(String suffix, String... roots) throws IOException {
    List<Path> all = new ArrayList<>();
    for (String root : roots) {
      try (Stream<Path> files = Files.walk(Path.of(root))) {
        files
            .filter(Files::isRegularFile)
            .filter(file -> file.toString().endsWith(suffix))
            .forEach(all::add);
      }
    }
    return all;
  }

  private static List<String> links(Path page) throws IOException {
    String prose = CODE.matcher(Files.readString(page)).replaceAll("");
    return LINK.matcher(prose).results().map(link -> link.group(1)).toList();
  }

  private static boolean resolves(Path page, String link) throws IOException {
    String[] parts = link.split("#", 2);
    Path target = parts[0].isEmpty() ? page : page.resolveSibling(parts[0]);
    return Files.exists(target) && (parts.length == 1 || anchors(target).contains(parts[1]));
  }

  private static List<String> anchors(Path page) throws IOException {
    return HEADING
        .matcher(Files.readString(page))
        .results()
        .map(heading -> heading.group(1).toLowerCase(Locale.ROOT))
        .map(title -> title.replaceAll("[^\\w -]", "").replace(' ', '-'))
        .toList();
  }

  @Test
  void links_leadToFilesAndHeadings() throws IOException {
    List<String> broken = new ArrayList<>();
    String[] roots = {
      "README.md", "CONTRIBUTING.md", "SECURITY.md", "CHANGELOG.md", "docs", "benchmarks"
    };
    for (Path page : files(".md", roots)) {
      for (String link : links(page)) {
        if (!resolves(page, link)) {
          broken.add(page + ": " + link);
        }
      }
    }
    assertThat(broken).isEmpty();
  }

  @Test
  void pagesThatCodeAndMessagesName_exist() throws IOException {
    List<Path> missing = new ArrayList<>();
    for (Path file : files("", "src/main", "conf")) {
      MENTION
          .matcher(Files.readString(file, StandardCharsets.ISO_8859_1))
          .results()
          .map(mention -> Path.of(mention.group()))
          .filter(Files::notExists)
          .forEach(missing::add);
    }
    assertThat(missing).isEmpty();
  }

  @Test
  void decisions_areNumberedWithoutGaps_andCodeNamesNoOthers() throws IOException {
    List<Integer> numbers =
        files(".md", "docs/internals/decisions").stream()
            .map(page -> page.getFileName().toString())
            .filter(name -> !name.equals("README.md"))
            .map(name -> Integer.valueOf(name.split("-", 2)[0]))
            .sorted()
            .toList();
    assertThat(numbers).isEqualTo(IntStream.rangeClosed(1, numbers.size()).boxed().toList());
    for (Path file : files("", "src/main", "src/test/java", "src/test/compat", "gpu", "hydrion")) {
      assertThat(
              DECISION
                  .matcher(Files.readString(file, StandardCharsets.ISO_8859_1))
                  .results()
                  .map(mention -> Integer.valueOf(mention.group(1))))
          .as("%s", file)
          .isSubsetOf(numbers);
    }
  }

  /** The examples in a guide are run only if the documentation index lists that guide. */
  @Test
  void guides_areInTheIndex_andLinkToNoDecision() throws IOException {
    Path index = Path.of("docs/README.md");
    List<Path> listed = links(index).stream().map(index::resolveSibling).toList();
    for (Path page : files(".md", "docs/start", "docs/guides", "docs/operate")) {
      assertThat(listed).contains(page);
      assertThat(links(page)).as("%s", page).noneMatch(link -> link.contains("decisions"));
    }
  }

  @ParameterizedTest
  @CsvSource({"README.md, src/test/library", "docs/guides/spring.md, examples/spring-boot"})
  void exampleOfATest_isQuotedFromAProjectThatRunsIt(Path page, Path project) throws IOException {
    var quoted = EXAMPLE_CLASS.matcher(Files.readString(page));
    assertThat(quoted.find()).isTrue();
    assertThat(project.resolve("src/test/java/example/" + quoted.group(2) + ".java"))
        .hasContent(quoted.group(1));
  }

  @Test
  void examplesThatStartAServerInTheBackground_waitForIt() throws IOException {
    Pattern withoutWait = Pattern.compile("(?m)^.* &( done)?\n(?!\\$ until )");
    for (Path page : files(".md", "README.md", "docs")) {
      assertThat(withoutWait.matcher(Files.readString(page)).results().map(MatchResult::group))
          .as("%s", page)
          .isEmpty();
    }
  }

  @Test
  void optionsOfRedisCliInExamples_areKnownToOurClient() throws IOException {
    Pattern options = Pattern.compile("(?<!`)redis-cli((?: -[\\w-]+(?: [^-A-Z|\\s]\\S*)?)+)");
    List<String> used = new ArrayList<>();
    for (Path page : files(".md", "README.md", "docs")) {
      options
          .matcher(Files.readString(page))
          .results()
          .flatMap(found -> Stream.of(found.group(1).split(" ", -1)))
          .filter(word -> word.startsWith("-"))
          .forEach(used::add);
    }
    var client = Main.commandLine().getSubcommands().get("cli").getCommandSpec();
    assertThat(used).contains("--csv", "--pipe").isSubsetOf(client.optionsMap().keySet());
  }
}
