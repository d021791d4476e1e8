package io.hydrion.module.search.text;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Locale;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TextTokenizerTest {
  @ParameterizedTest
  @ValueSource(
      strings = {"ΟΔΟΣ", "ΣΟΦΟΣ ΣΟΦΟΣ", "Σ", "ΣΣΣ", "İSTANBUL", "STRAẞE ÄÖÜ", "𐐀𐐁", "ПРИВЕТ1"})
  void fold_agreesWithTheJdk(String word) {
    assertThat(TextTokenizer.decode(TextTokenizer.fold(TextTokenizer.encode(word))))
        .isEqualTo(word.toLowerCase(Locale.ROOT));
  }
}
