package io.hydrion;

import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The handbook names a test for each promise. */
class FeaturesTest {
  /** Matches a Markdown table row other than the header, and captures its last cell. */
  private static final Pattern ROW = Pattern.compile("(?m)^\\| (?!promise \\|).*\\| (.*) \\|$");

  private static final Pattern TEST = Pattern.compile("`(\\w+Test)(?:#(\\w+))?`");

  @Test
  void eachPromise_namesTestsThatExist() throws IOException {
    String page = Files.readString(Path.of("docs/internals/testing.md"));
    assertTestsExist(page.split("## Promises and their tests")[1].split("##")[0]);
  }

  private static void assertTestsExist(String tables) throws IOException {
    Map<String, List<Path>> sources;
    try (Stream<Path> own = Files.walk(Path.of("src/test/java"));
        Stream<Path> examples = Files.walk(Path.of("examples"))) {
      sources = Stream.concat(own, examples).collect(groupingBy(path -> "" + path.getFileName()));
    }
    List<String> cells =
        ROW.matcher(tables).results().flatMap(row -> Stream.of(row.group(1).split(", "))).toList();
    List<String> missing = new ArrayList<>();
    for (String cell : cells) {
      var test = TEST.matcher(cell);
      List<Path> files = test.matches() ? sources.get(test.group(1) + ".java") : null;
      if (files == null || (test.group(2) != null && !hasTest(files.getFirst(), test.group(2)))) {
        missing.add(cell);
      }
    }
    assertThat(cells).isNotEmpty();
    assertThat(missing).isEmpty();
  }

  private static boolean hasTest(Path source, String method) throws IOException {
    return Files.readString(source).contains(" void " + method + "(");
  }
}
