package io.hydrion.module.table;

import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.util.Bytes;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The options of TABLE.CREATE that follow the columns, which TABLE.INFO returns too: {@code TRIM
 * column}, {@code DEFAULT column value}, and {@code PRIMARY} or {@code UNIQUE name count
 * column...}.
 */
public final class ConstraintWords {
  private ConstraintWords() {}

  /** Returns the options for a schema's constraints. */
  public static List<byte[]> of(Schema schema) {
    List<byte[]> words = new ArrayList<>();
    for (Column column : schema.columns()) {
      if (column.isTrimmed()) {
        Collections.addAll(words, Bytes.of("TRIM"), Bytes.utf8(column.name()));
      }
      if (column.defaultValue() != null) {
        Collections.addAll(
            words,
            Bytes.of("DEFAULT"),
            Bytes.utf8(column.name()),
            ValueText.format(column.defaultVector(), 0));
      }
    }
    for (UniqueKey key : schema.keys()) {
      Collections.addAll(
          words,
          Bytes.of(key.isPrimary() ? "PRIMARY" : "UNIQUE"),
          Bytes.utf8(key.name()),
          Bytes.of(Integer.toString(key.columns().size())));
      schema.columns(key.columns()).forEach(column -> words.add(Bytes.utf8(column.name())));
    }
    return words;
  }

  /**
   * Adds the constraints of some options to a schema that has its columns.
   *
   * @throws TableException if they are invalid
   */
  public static void read(Iterator<byte[]> words, Schema.Builder to) {
    while (words.hasNext()) {
      String option = Bytes.upper(text(words));
      switch (option) {
        case "TRIM" -> to.trim(text(words));
        case "DEFAULT" -> to.setDefault(text(words), type -> value(next(words), type));
        case "PRIMARY", "UNIQUE" -> to.addKey(text(words), option.equals("PRIMARY"), names(words));
        default ->
            throw TableException.invalid(
                "syntax error: there are not as many columns as announced");
      }
    }
  }

  private static @Nullable Object value(byte[] text, Type type) {
    Rows one = new Rows(Schema.builder().column("default", type).build()).addTexts(text);
    one.check();
    return one.column(0).view().get(0);
  }

  private static List<String> names(Iterator<byte[]> words) {
    String count = text(words);
    if (!count.matches("\\d{1,2}")) {
      throw TableException.invalid("value is not an integer or out of range");
    }
    return Stream.generate(() -> text(words)).limit(Integer.parseInt(count)).toList();
  }

  /** Reads a word or a name. Of one that is too long, it reads enough to fail. */
  private static String text(Iterator<byte[]> words) {
    byte[] word = next(words);
    return new String(
        word, 0, Math.min(word.length, 4 * (Schema.NAME_MAX + 1)), StandardCharsets.UTF_8);
  }

  private static byte[] next(Iterator<byte[]> words) {
    if (!words.hasNext()) {
      throw TableException.invalid("syntax error: an argument is missing");
    }
    return words.next();
  }
}
