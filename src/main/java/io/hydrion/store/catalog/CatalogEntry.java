package io.hydrion.store.catalog;

import io.hydrion.util.text.QuotedWords;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;

/**
 * A definition, such as a search index, represented by the commands that create it. Strings have
 * one character per byte.
 *
 * @param name unique among the entries of the same database and {@link #kind}
 * @param commands each command as its name followed by its arguments
 */
public record CatalogEntry(int database, String name, List<List<String>> commands) {
  /** Orders catalog entries by database, name and kind. */
  static final Comparator<CatalogEntry> ORDER =
      Comparator.comparingInt(CatalogEntry::database)
          .thenComparing(CatalogEntry::name)
          .thenComparing(CatalogEntry::kind);

  public CatalogEntry {
    if (database < 0 || commands.isEmpty() || commands.stream().anyMatch(List::isEmpty)) {
      throw new IllegalArgumentException("it lacks a database or a command");
    }
    commands = commands.stream().map(List::copyOf).toList();
  }

  /**
   * Reads what {@link #text} has written.
   *
   * @throws IllegalArgumentException when that is not the text of an entry
   */
  public static CatalogEntry of(String text) {
    List<List<String>> lines = text.lines().map(CatalogEntry::words).toList();
    if (lines.isEmpty() || lines.getFirst().size() != 2) {
      throw new IllegalArgumentException("it does not begin with a database and a name");
    }
    List<String> id = lines.getFirst();
    return new CatalogEntry(
        Integer.parseInt(id.getFirst()), id.getLast(), lines.subList(1, lines.size()));
  }

  private static List<String> words(String line) {
    List<String> words = QuotedWords.split(line);
    if (words == null) {
      throw new IllegalArgumentException("its quotes are unbalanced");
    }
    return words;
  }

  /** The estimated heap size of this entry, doubled to cover the module's parsed form. */
  public long bytes() {
    return 2 * commands.stream().flatMap(List::stream).mapToLong(word -> 64L + word.length()).sum();
  }

  /** Returns the name of the first command, which tells what this entry defines. */
  public String kind() {
    return commands.getFirst().getFirst();
  }

  /** The database, the kind and the name, in printable ASCII. */
  public String id() {
    return QuotedWords.join(List.of(Integer.toString(database), kind(), name));
  }

  /** Lines of printable ASCII: one with the database and the name, then one for each command. */
  public String text() {
    String header = QuotedWords.join(List.of(Integer.toString(database), name));
    return commands.stream()
        .map(QuotedWords::join)
        .collect(Collectors.joining("\n", header + "\n", ""));
  }
}
