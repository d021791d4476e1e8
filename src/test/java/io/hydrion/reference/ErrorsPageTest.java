package io.hydrion.reference;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Tests that the hand-written reference page of errors matches the error messages in the source
 * code.
 */
class ErrorsPageTest {
  private static final Path PAGE = Path.of("docs/reference/errors.md");

  private static final String CODE = "\\s*\"-?([A-Z]{3,}) ";

  /**
   * Matches a string literal that starts with an uppercase error code and is sent directly as an
   * error. The messages that an SqlState constant is given have no code.
   */
  private static final Pattern SENT =
      Pattern.compile("(?:(?<![A-Z])\\.error\\(|CommandError\\(|HttpException\\(\\s*\\d+,)" + CODE);

  /**
   * Matches a string literal that starts with an uppercase word and is returned or assigned, so
   * that it may be sent as an error later.
   */
  private static final Pattern KEPT = Pattern.compile("(?:Bytes\\.of\\(|return|->|[=?:])" + CODE);

  /**
   * Matches the classes whose stored strings are not errors: the tools, which send no replies, and
   * the table module, which has many SQL strings and keeps its error codes in TableAccess.
   */
  private static final Pattern KEEPS_NO_ERRORS =
      Pattern.compile("\\.(cli|tool)\\.|\\.table\\.(?!service\\.TableAccess)");

  /** Uppercase words that start string literals in the source code but are not error codes. */
  private static final Set<String> NO_CODES =
      Set.of(
          "ALL",
          "ALTER",
          "DIALECT",
          "DISTANCE",
          "DURATION",
          "EXPLAINSCORE",
          "FLAT",
          "FUNCTION",
          "HNSW",
          "HTTP",
          "LATENCY",
          "LIMIT",
          "LOAD",
          "METRICS",
          "MISSING",
          "REPL",
          "RESP",
          "SAVE",
          "SCRIPT",
          "SEARCH",
          "SLOWLOG",
          "STORE",
          "TEMPORARY",
          "TERM",
          "TEXT",
          "VSIM");

  private static String page;
  private static Map<String, String> sources;

  @BeforeAll
  static void read() throws IOException {
    page = Files.readString(PAGE);
    sources = Sources.read();
  }

  private static Stream<String> matches(Pattern pattern, String text) {
    return pattern.matcher(text).results().map(found -> found.group(1));
  }

  /** Returns the errors listed in the first column of the reference page's tables. */
  private static Stream<String> listed() {
    return matches(Pattern.compile("(?m)^\\| (`.*?) \\|"), page)
        .flatMap(cell -> matches(Pattern.compile("`(.*?)`"), cell));
  }

  @Integration
  @Test
  void everyCode_isListed() {
    Map<String, String> found = new TreeMap<>();
    sources.forEach(
        (name, text) ->
            Stream.concat(
                    matches(SENT, text),
                    KEEPS_NO_ERRORS.matcher(name).find() ? Stream.of() : matches(KEPT, text))
                .forEach(code -> found.put(code, name)));
    assertThat(found).containsKeys("OOM", "MOVED", "UNCONFIRMED", "WRONGVERSION", "TIMEOUT");
    Set<String> known = new HashSet<>(NO_CODES);
    known.addAll(listed().map(error -> error.split(" ", 2)[0]).collect(toSet()));
    found.keySet().removeAll(known);
    assertThat(found).as("codes that belong into %s, or else into NO_CODES", PAGE).isEmpty();
  }

  @Test
  void everyListedText_isInTheCode() {
    String code =
        sources.values().stream()
            .map(text -> text.replaceAll("\"\\s+\\+ \"", ""))
            .collect(joining());
    assertThat(listed().flatMap(error -> Stream.of(error.split("…", -1))).map(String::strip))
        .hasSizeGreaterThan(40)
        .allSatisfy(part -> assertThat(code.contains(part)).as(part).isTrue());
  }
}
