package io.hydrion.module.json.service;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.StoreServers;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The expected replies follow the documentation of Redis 8.10 and the tests of its clients. */
class JsonExpressionsTest extends StoreServers {
  private HydrionClient client;

  @BeforeEach
  void storeDocument() {
    client = start("a").client();
    script(
        client,
        """
        JSON.SET d $ {"n":7,"x":-2.5,"s":"t\\u00e9","v":[4,2,6],"o":{"p":1,"q":3},"n+1":0,"a~b":1}
        JSON.SET d $.m [[1,2],[2.0],[],"ab",{"k":"]"}]
        """);
  }

  private Object get(String path) {
    return CommandTest.run(client, "JSON.GET", "d", path);
  }

  private void assertResults(String table) {
    table
        .lines()
        .map(line -> line.split(" => ", -1))
        .forEach(row -> assertThat(get(row[0])).as(row[0]).isEqualTo(row[1]));
  }

  @Test
  void projections_computeValues() {
    assertResults(
        """
        $.n + 2 * 3 - 1 => [12]
        ($.n + 1) / 2 => [4.0]
        -$.n % 4 => [-3]
        $.n * 9223372036854775807 / 9223372036854775807 => [7.0]
        $.n + 9223372036854775800 => [9223372036854775807]
        $.n % 0 => []
        $.s + 1 => []
        $.v[*] + 1 => []
        $.n+1 => [0]
        $.a~b => [1]
        ($.v[*]) => [4,2,6]
        length($.s) => [2]
        $.x.abs().ceiling() => [3]
        floor($.x) => [-3]
        $.v.min() + $.v.max() + $.v[*].sum() + $.v.avg() => [24.0]
        $.o.*.stddev() => [1.0]
        $.m.sum() => []
        $.m.first().last() => [2]
        $.v.index(-2.9) => [2]
        $.v.index(-4) => []
        $.o~ => ["p","q"]
        $.o.keys().length() + count($.v[*]) + count($.none) => [5]
        value($.v[*]) => []
        concat($.m[3], '-', $.o.keys().last()) => ["ab-q"]
        $.v.append($.o.keys()) => [4,2,6,["p","q"]]
        $.none.append(1) => [1]
        $.v.length(1) => []
        $.v.unknown() => []
        """);
  }

  @Test
  void filters_useOperatorsAndFunctions() {
    assertResults(
        """
        $.v[?(@ + 1) * 2 == 10] => [4]
        $.v[?!(@ > 2 && @ < 6) && !!@] => [2,6]
        $.v[?@ in [2.0, 6]] => [2,6]
        $.v[?@ nin $.m[0]] => [4,6]
        $.m[?@ == {'k': "]"}].k => ["]"]
        $.m[?@ subsetof $.v] => [[2.0],[]]
        $.m[?@ anyof [1]] => [[1,2]]
        $.m[0:3][?[1] noneof [2]] => [1,2,2.0]
        $.m[?@ sizeof 2] => [[1,2],"ab"]
        $.m[?@ empty true] => [[]]
        $.m[?@.keys() == 'k'].k => ["]"]
        $.m[?match(@, 'a|b')] => []
        $.m[?match(@, 'a.') && search(@, 'b')] => ["ab"]
        $.m[?search(@, '(')] => []
        """);
  }

  @Test
  void regularExpressions_matchWhatJavasDo() {
    List<String> texts =
        List.of(
            "", "ab 12", "café", "CAFÉ", "東京", "a.b-c", "\\w", "]", "a\nb", "a\0b", " ", "😀",
            "éé");
    String patterns =
        """
        ^[\\w\\x20]+$ [\\d] ^[\\w.-]+$ [^\\s\\d] ^[\\W]$ ^[^\\W]+$ [\\]] [\\\\] a[.\\-]b [\\n] ^caf.$ ^.{2}$
        ^..?$ ^[a-zé]{4}$ (?i)café (?i)[à-ü] (?i)^[^é]+$ [一-龥] ^[^a]$ ^é+$ ^\\S$ ^\\w+$ \\W \\Aab b\\z
        ^a$ a.b \\b caf\\b é\\b \\Bé \\xe9 \\u00e9 [\\x{1f600}] [^東]京 [α-ωÀ-ÿá-â] [a-c-é] [^\\x00-\\x7f]
        """;
    for (String pattern : patterns.split("\\s")) {
      Pattern java = Pattern.compile(pattern, Pattern.UNICODE_CHARACTER_CLASS);
      for (String text : texts) {
        String document = "[{\"s\":%s,\"p\":%s,\"n\":1}]".formatted(quote(text), quote(pattern));
        assertThat(CommandTest.run(client, "JSON.SET", "d", "$", document)).isEqualTo("OK");
        assertThat(get("$[?(@.s =~ @.p)].n"))
            .as("%s in %s", pattern, text)
            .isEqualTo(java.matcher(text).find() ? "[1]" : "[]");
      }
    }
  }

  private static String quote(String text) {
    return text.chars().mapToObj("\\u%04x"::formatted).collect(joining("", "\"", "\""));
  }

  @Test
  void regularExpressions_withUnsupportedSyntax_areRefused() {
    for (String pattern : List.of("\\pL", "[\\pL]", "[a[b]]", "[a&&b]", "[a-\\d]")) {
      assertThat(get("$[?(@ =~ " + quote(pattern) + ")]"))
          .asString()
          .startsWith("-ERR invalid regular expression");
    }
  }

  @Test
  void projections_cannotBeWritten() {
    script(
        client,
        """
        JSON.DEL d $.o~ => -ERR computed/projection…; JSON.SET d $.v.first() 1 => -ERR computed/projection…
        JSON.MGET d none $.v.length() => [[3], null]; JSON.RESP d $.o~ => [p, q]
        JSON.GET d length($.v) .n => {"length($.v)":[3],".n":[7]}
        JSON.DEL d $.m[?length(@)<2] => 3
        """);
  }

  @Test
  void deepExpressions_areRefused() {
    for (String deep : List.of("1 + ", "- ", "(", "abs(", "[")) {
      assertThat(get("$[?" + deep.repeat(10_000) + "1]")).asString().startsWith("-ERR ");
    }
  }
}
