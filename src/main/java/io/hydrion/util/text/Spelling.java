package io.hydrion.util.text;

import io.hydrion.util.Bytes;
import java.util.Collection;
import java.util.Comparator;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Explains mistyped text: the name that was meant, or a character that is hard to see. */
public final class Spelling {
  private static final int EDITS_MAX = 3;

  /** A suggestion may differ from the typed word by one edit per this many letters. */
  private static final int LETTERS_PER_EDIT = 4;

  /** Characters that come with text from a web page: invisible ones, and typographic quotes. */
  private static final Pattern PASTED = Pattern.compile("[\\p{Zs}\\p{Cf}\\p{Pi}\\p{Pf}&&[^ ]]");

  private Spelling() {}

  /** A remark to append to an error, such as {@code (line 2 has a NO-BREAK SPACE…)}; or nothing. */
  public static String pastedCharacter(String place, String text) {
    Matcher pasted = PASTED.matcher(text);
    if (!pasted.find()) {
      return "";
    }
    int character = pasted.group().codePointAt(0);
    return String.format(
        Locale.ROOT, " (%s has a %s, U+%04X)", place, Character.getName(character), character);
  }

  /** A question to append to an error, such as {@code . Did you mean 'port'?}; or nothing. */
  public static String suggestion(String word, Collection<String> names) {
    String typed = Bytes.lower(word);
    return names.stream()
        .filter(name -> resembles(word, name))
        .min(Comparator.comparingInt(name -> edits(typed, Bytes.lower(name))))
        .map(name -> ". Did you mean '" + name + "'?")
        .orElse("");
  }

  /** Whether a word may be a name that is mistyped. Letter case does not matter. */
  public static boolean resembles(String word, String name) {
    int editsMax = Math.clamp(word.length() / LETTERS_PER_EDIT, 1, EDITS_MAX);
    // A very short word is one edit away from too many names.
    return word.length() > 2
        && Math.abs(name.length() - word.length()) <= editsMax
        && edits(Bytes.lower(word), Bytes.lower(name)) <= editsMax;
  }

  /** The optimal string alignment distance: to swap two neighbours is one edit. */
  private static int edits(String a, String b) {
    int[][] cost = new int[a.length() + 1][b.length() + 1];
    for (int i = 0; i <= a.length(); i++) {
      for (int j = 0; j <= b.length(); j++) {
        if (i == 0 || j == 0) {
          cost[i][j] = i + j;
          continue;
        }
        int replacing = cost[i - 1][j - 1] + (a.charAt(i - 1) == b.charAt(j - 1) ? 0 : 1);
        cost[i][j] = Math.min(replacing, Math.min(cost[i - 1][j], cost[i][j - 1]) + 1);
        if (i > 1
            && j > 1
            && a.charAt(i - 1) == b.charAt(j - 2)
            && a.charAt(i - 2) == b.charAt(j - 1)) {
          cost[i][j] = Math.min(cost[i][j], cost[i - 2][j - 2] + 1);
        }
      }
    }
    return cost[a.length()][b.length()];
  }
}
