package io.hydrion.protocol.spec;

/**
 * The databases that a command uses, if they do not follow from its flags and keys. A command that
 * names keys also uses the selected database.
 */
public sealed interface DatabaseSpec {
  /** The command uses the selected database. */
  record Selected() implements DatabaseSpec {}

  /** The command can read or affect any database. */
  record All() implements DatabaseSpec {}

  /** The arguments from index {@code first} to {@code last}, inclusive, name databases. */
  record Range(int first, int last) implements DatabaseSpec {}

  /**
   * The argument after a lower-case keyword names a database. The search for the keyword starts at
   * index {@code from}.
   */
  record Keyword(String word, int from) implements DatabaseSpec {}
}
