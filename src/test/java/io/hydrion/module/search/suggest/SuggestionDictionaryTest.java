package io.hydrion.module.search.suggest;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.Budget;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class SuggestionDictionaryTest {
  private final SplittableRandom random = new SplittableRandom(TestSeed.get());
  private final SuggestionDictionary dictionary = new SuggestionDictionary();

  private String word(int lengthMin, int lengthMax) {
    StringBuilder word = new StringBuilder();
    random
        .ints(random.nextInt(lengthMin, lengthMax + 1), 0, 4)
        .forEach(i -> word.append("abcA".charAt(i)));
    return word.toString();
  }

  private List<String> complete(String prefix, boolean isFuzzy, int max) {
    return dictionary.complete(Bytes.of(prefix), isFuzzy, max, Budget.NONE).stream()
        .map(match -> Bytes.string(match.suggestion().text()))
        .toList();
  }

  /** Returns the minimum number of edits that make the text start with the prefix, capped at 2. */
  private static int typos(String text, String prefix) {
    int same = 0;
    while (same < prefix.length() && text.regionMatches(0, prefix, 0, same + 1)) {
      same++;
    }
    if (same == prefix.length()) {
      return 0;
    }
    String rest = prefix.substring(same + 1);
    return text.startsWith(rest, same)
            || text.startsWith(rest, same + 1)
            || text.startsWith(prefix.substring(same), same + 1)
        ? 1
        : 2;
  }

  private static String lower(String text) {
    return text.toLowerCase(Locale.ROOT);
  }

  private static float score(String text, float weight, String prefix) {
    double start = text.equals(prefix) ? 0x1p31 : weight;
    float forTypos = (float) (start * Math.exp(-2.0 * typos(lower(text), prefix)));
    return (float) (forTypos / Math.sqrt(1 + Math.abs(text.length() - prefix.length())));
  }

  @Test
  void completions_areThoseOfAScan() {
    Map<String, Float> model = new TreeMap<>();
    for (int round = 0; round < TestEffort.times(1000); round++) {
      String text = word(1, 5);
      if (random.nextInt(4) == 0) {
        assertThat(dictionary.remove(Bytes.of(text))).isEqualTo(model.remove(text) != null);
      } else {
        float weight = random.nextInt(-1, 4);
        dictionary.add(Bytes.of(text), weight, true, Bytes.of(word(0, 2)));
        model.merge(text, weight, Float::sum);
      }
      String typed = word(0, 4);
      String prefix = lower(typed);
      int typosMax = random.nextInt(2);
      int max = random.nextInt(1, 8);
      List<String> expected =
          model.keySet().stream()
              .filter(each -> typos(lower(each), prefix) <= typosMax)
              .sorted(
                  Comparator.<String>comparingDouble(
                          each -> 0.0 - score(each, model.get(each), prefix))
                      .thenComparing(SuggestionDictionaryTest::lower))
              .limit(max)
              .toList();
      assertThat(complete(typed, typosMax == 1, max)).as(typed).isEqualTo(expected);
    }
    SuggestionDictionary copy = dictionary.copy();
    model.keySet().forEach(text -> dictionary.remove(Bytes.of(text)));
    assertThat(dictionary.bytes()).isEqualTo(new SuggestionDictionary().bytes());
    assertThat(copy.complete(Bytes.EMPTY, false, 10_000, Budget.NONE)).hasSize(model.size());
  }

  @Test
  void search_amongManyEqualScores_visitsFew() {
    SuggestionTree tree = null;
    for (int i = 10_000; i < 30_000; i++) {
      tree = SuggestionTree.put(tree, new Suggestion(Bytes.of("k" + i), 1, Bytes.EMPTY));
    }
    SuggestionSearch search = new SuggestionSearch(tree, Bytes.of("k"), 5, Budget.NONE);
    assertThat(search.run(false).getLast().suggestion().folded()).isEqualTo("k10004");
    assertThat(search.steps()).isLessThan(500);
  }
}
