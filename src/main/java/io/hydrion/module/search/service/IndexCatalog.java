package io.hydrion.module.search.service;

import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.protocol.CommandError;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.util.text.Printable;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Computes the new catalog entries for commands that change the search indexes of one database. An
 * entry is an FT.CREATE command, followed by any FT.ALTER, FT.SYNUPDATE and FT.ALIASADD commands.
 *
 * @param isCopy whether the command was already accepted elsewhere, as in replication. If so, an
 *     index that cannot be built on this server is still recorded, so that it can be listed and
 *     dropped.
 */
record IndexCatalog(List<CatalogEntry> entries, int database, boolean isCopy) {
  static final String ALIAS_ADD = "FT.ALIASADD";

  /** The maximum total size in bytes of the commands that define one index. */
  static final int BYTES_MAX = 1 << 20;

  /** Returns those catalog entries that define indexes. */
  static List<CatalogEntry> indexes(List<CatalogEntry> entries) {
    return entries.stream().filter(entry -> entry.kind().equals("FT.CREATE")).toList();
  }

  static List<String> aliases(CatalogEntry entry) {
    return entry.commands().stream()
        .filter(IndexCatalog::isAlias)
        .map(words -> words.get(1))
        .toList();
  }

  /** Returns the commands that define an index's content, leaving out FT.ALIASADD. */
  static List<List<String>> withoutAliases(CatalogEntry entry) {
    return entry.commands().stream().filter(words -> !isAlias(words)).toList();
  }

  private static boolean isAlias(List<String> words) {
    return words.size() == 3 && words.getFirst().equals(ALIAS_ADD);
  }

  static CommandError noSuchIndex(String name) {
    return new CommandError(Printable.abbreviate(name, 200) + ": no such index");
  }

  private Stream<CatalogEntry> own() {
    return indexes(entries).stream().filter(entry -> entry.database() == database);
  }

  Optional<CatalogEntry> named(String name) {
    return own().filter(entry -> entry.name().equals(name)).findAny();
  }

  Optional<CatalogEntry> aliased(String alias) {
    return own().filter(entry -> aliases(entry).contains(alias)).findAny();
  }

  /** Looks up an index by name, falling back to aliases. */
  Optional<CatalogEntry> find(String name) {
    return named(name).or(() -> aliased(name));
  }

  private CatalogEntry require(String name) {
    return find(name).orElseThrow(() -> noSuchIndex(name));
  }

  List<CatalogEntry> create(List<String> command) {
    if (named(command.get(1)).isPresent() || (!isCopy && aliased(command.get(1)).isPresent())) {
      throw new CommandError("Index already exists");
    }
    return add(checked(new CatalogEntry(database, command.get(1), List.of(command))));
  }

  List<CatalogEntry> add(CatalogEntry entry) {
    return Stream.concat(entries.stream(), Stream.of(entry)).toList();
  }

  private CatalogEntry checked(CatalogEntry entry) {
    if (!isCopy) {
      if (commandBytes(entry) > BYTES_MAX) {
        throw tooLarge();
      }
      IndexDefinition.of(entry.commands());
    }
    return entry;
  }

  /** Returns the length of an entry's commands, with one separator for each argument. */
  static long commandBytes(CatalogEntry entry) {
    return entry.commands().stream()
        .flatMap(List::stream)
        .mapToLong(word -> 1L + word.length())
        .sum();
  }

  static CommandError tooLarge() {
    return new CommandError("The definition of an index, with its synonyms, may have at most 1 MB");
  }

  /**
   * Returns whether this exact FT.ALTER or FT.SYNUPDATE command has already been applied to the
   * index.
   */
  boolean has(List<String> command) {
    CatalogEntry entry = require(command.get(1));
    return entry.commands().contains(withIndexName(command, entry));
  }

  /**
   * Appends an FT.ALTER or FT.SYNUPDATE to an index's catalog entry. A repeated FT.SYNUPDATE is
   * ignored, because applications resend their synonyms at each start.
   */
  List<CatalogEntry> extend(List<String> command) {
    CatalogEntry entry = require(command.get(1));
    return command.getFirst().equals("FT.SYNUPDATE") && has(command)
        ? entries
        : replace(entry, checked(with(entry, withIndexName(command, entry))));
  }

  /** A command with the index's own name in place of an alias. */
  private static List<String> withIndexName(List<String> command, CatalogEntry entry) {
    List<String> words = new ArrayList<>(command);
    words.set(1, entry.name());
    return words;
  }

  List<CatalogEntry> drop(String name) {
    CatalogEntry dropped = require(name);
    return entries.stream().filter(entry -> !entry.equals(dropped)).toList();
  }

  List<CatalogEntry> addAlias(String alias, String index) {
    CatalogEntry entry =
        named(index)
            .orElseThrow(() -> new CommandError("Unknown index name (or name is an alias itself)"));
    if (aliased(alias).isPresent()) {
      throw new CommandError("Alias already exists");
    } else if (!isCopy && named(alias).isPresent()) {
      throw new CommandError("Alias conflicts with an existing index name");
    }
    return replace(entry, checked(with(entry, List.of(ALIAS_ADD, alias, index))));
  }

  List<CatalogEntry> updateAlias(String alias, String index) {
    return new IndexCatalog(
            aliased(alias).isPresent() ? deleteAlias(alias) : entries, database, isCopy)
        .addAlias(alias, index);
  }

  List<CatalogEntry> deleteAlias(String alias) {
    CatalogEntry entry = aliased(alias).orElseThrow(() -> new CommandError("Alias does not exist"));
    List<List<String>> others = new ArrayList<>(entry.commands());
    others.remove(List.of(ALIAS_ADD, alias, entry.name()));
    return replace(entry, new CatalogEntry(database, entry.name(), others));
  }

  private CatalogEntry with(CatalogEntry entry, List<String> command) {
    return new CatalogEntry(
        database,
        entry.name(),
        Stream.concat(entry.commands().stream(), Stream.of(command)).toList());
  }

  private List<CatalogEntry> replace(CatalogEntry old, CatalogEntry next) {
    return entries.stream().map(entry -> entry.equals(old) ? next : entry).toList();
  }
}
