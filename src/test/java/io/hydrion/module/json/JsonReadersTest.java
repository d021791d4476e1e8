package io.hydrion.module.json;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.memory.Budget;
import io.hydrion.testing.Integration;
import io.hydrion.util.Bytes;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that JSON and CBOR input is either converted to canonical JSON text or rejected. */
class JsonReadersTest {
  private static String text(byte[] input) {
    return shown(JsonTextReader.read(input, 0, input.length, Budget.NONE));
  }

  private static String cbor(String hex) throws IOException {
    return shown(
        CborReader.read(new ByteArrayInputStream(HexFormat.of().parseHex(hex)), Budget.NONE));
  }

  private static String shown(Json value) {
    return new String(value.toBytes(), StandardCharsets.UTF_8);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          "" | ""
          "a b/" | "a b/"
          "a\\/" | "a/"
          { "a" : [ 1 , { } , [ ] ] } | {"a":[1,{},[]]}
          {"a":1,"b":2,"\\u0061":3,"b":2,"a":4} | {"a":4,"b":2}
          "\\/\\u00e9€\\ud83d\\ude00\\u000A\\u001F\\"" | "/é€😀\\n\\u001f\\""
          [1.50,1E2,1e15,1e16,1.5e300,0.00001,1e-6,-0.0] | [1.5,100.0,1000000000000000.0,1e16,1.5e300,0.00001,1e-6,-0.0]
          [-9223372036854775808,18446744073709551615,100000000000000000000] | [-9223372036854775808,18446744073709551615,1e20]
          """)
  void text_becomesCanonical(String input, String canonical) {
    assertThat(text(Bytes.utf8(input))).isEqualTo(canonical);
    assertThat(text(Bytes.utf8(canonical))).isEqualTo(canonical);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "[1,]",
        "[",
        "{\"a\"}",
        "{\"a\":",
        "1 2",
        "01",
        "NaN",
        "1e999",
        "'a'",
        "\"a",
        "\"",
        "\"a\\\"",
        "\"a\"b\"",
        "\"\n\"",
        "\"\\ud800\"",
        "{\"\\udc00\":1}",
        "\"\377\"",
        "\"\300\242\"",
        "1\0"
      })
  void invalidText_isRefused(String input) {
    assertThatThrownBy(() -> text(Bytes.of(input))).isInstanceOf(JsonException.class);
  }

  @Test
  @Integration
  void longString_isTheSame_whereverItIsCut() {
    for (int before = 0; before < 24; before++) {
      String start = "x".repeat(StringCutter.PART * (before % 12 == 0 ? 2 : 1) - before);
      String input = "[\"" + start + "\\\\\\\"\\ud83d\\ude00😀\",\"next\"]";
      assertThat(text(Bytes.utf8(input)).replace(start, ""))
          .isEqualTo("[\"\\\\\\\"😀😀\",\"next\"]");
    }
  }

  @Test
  void limits_holdExactly() {
    for (String longest :
        List.of(
            "[".repeat(128) + "]".repeat(128), "{\"" + "\\u0001".repeat(Json.NAME_MAX) + "\":1}")) {
      assertThat(text(Bytes.of(longest))).isEqualTo(longest);
      byte[] longer = Bytes.of(longest.replace("[]", "[[]]").replace("\":", "x\":"));
      assertThatThrownBy(() -> text(longer)).isInstanceOf(JsonException.class);
    }
    assertThatThrownBy(() -> cbor("81".repeat(Json.DEPTH_MAX) + "80"))
        .isInstanceOf(JsonException.class);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a2616183f4f5f662c3a9610a | {"a":[false,true,null],"é":"\\n"}
          84171901f438631bffffffffffffffff | [23,500,-100,18446744073709551615]
          83f93e00fa3e800000fb3fb999999999999a | [1.5,0.25,0.1]
          83d8404201ffd8484201ffd84d440001feff | [[1,255],[1,-1],[256,-2]]
          84d85442003ed85544cdcc8c3fd85648000000000000f83fda0001000042c03f | [[1.5],[1.1],[1.5],[1.5]]
          """)
  void cbor_becomesCanonical(String hex, String canonical) throws IOException {
    assertThat(cbor(hex)).isEqualTo(canonical);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "0101",
        "9a7fffffff",
        "7a7fffffff",
        "a10101",
        "61ff",
        "40",
        "f7",
        "c101",
        "d8554100"
      })
  void invalidCbor_isRefused(String hex) {
    assertThatThrownBy(() -> cbor(hex)).isInstanceOf(IOException.class);
  }
}
