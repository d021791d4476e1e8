package io.hydrion.module.table.format;

import io.hydrion.util.Bytes;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The character before a number's fraction. The other one of the two separates its thousands. */
enum DecimalMark {
  POINT('.', ','),
  COMMA(',', '.');

  /** The typographic minus, with one character for each byte of its UTF-8. */
  private static final String MINUS = "\342\210\222";

  private final char mark;
  private final char other;

  /** Matches groups of three digits, also with a space of any width or an apostrophe between. */
  private final Pattern grouped;

  DecimalMark(char mark, char other) {
    this.mark = mark;
    this.other = other;
    grouped =
        Pattern.compile(
            "[-+]?[1-9]\\d{0,2}([%s ']|\302\240|\342\200[\211\231\257])\\d{3}(?:\\1\\d{3}){0,12}(?:[%s]\\d+)?"
                .formatted(other, mark));
  }

  static DecimalMark of(String mark) {
    return mark.equals(",") ? COMMA : POINT;
  }

  /**
   * Rewrites a number that has this mark, with a decimal point and no thousands separators. The
   * result need not be a number if the value is none.
   *
   * @return null if the value has separators in the wrong places
   */
  CsvScanner.@Nullable Value toPlain(CsvScanner.Value value) {
    boolean hasMark = false;
    boolean hasSeparator = false;
    for (int i = value.start(); i < value.start() + value.length(); i++) {
      byte b = value.bytes()[i];
      hasMark |= b == mark;
      hasSeparator |= b == other || b == ' ' || b == '\'' || b < 0;
    }
    if (value.length() > ColumnProfile.LENGTH_MAX
        || (!hasSeparator && !(hasMark && this == COMMA))) {
      return hasSeparator || (hasMark && this == COMMA) ? null : value;
    }
    String text = value.text();
    if (text.startsWith(MINUS)) {
      return toPlain(CsvScanner.Value.of(Bytes.of("-" + text.substring(MINUS.length()))));
    } else if (hasSeparator) {
      Matcher groups = grouped.matcher(text);
      if (!groups.matches()) {
        return null;
      }
      text = text.replace(groups.group(1), "");
    }
    return CsvScanner.Value.of(Bytes.of(text.replace(mark, '.')));
  }

  @Override
  public String toString() {
    return String.valueOf(mark);
  }
}
