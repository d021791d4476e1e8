package io.hydrion.module.search.service;

import io.hydrion.protocol.CommandError;
import io.hydrion.store.catalog.CatalogEntry;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * A named set of words for FT.SPELLCHECK. The catalog stores it as one FT.DICTADD command, so every
 * change copies its list of terms. Immutable.
 *
 * @param terms in ascending order; empty if the dictionary does not exist
 */
record SpellingDictionary(int database, String name, List<String> terms) {
  /*
   * As a hidden key, a dictionary could be evicted, and only one cluster shard would have it.
   */

  private static final String KIND = "FT.DICTADD";

  /** The limit for one dictionary. It bounds the time for which a change locks all shards. */
  static final int BYTES_MAX = 2 << 20;

  static SpellingDictionary find(List<CatalogEntry> catalog, int database, String name) {
    SpellingDictionary empty = new SpellingDictionary(database, name, List.of());
    return catalog.stream()
        .filter(empty::isStoredIn)
        .findAny()
        .map(entry -> entry.commands().getFirst())
        .filter(command -> command.size() > 2)
        .map(command -> new SpellingDictionary(database, name, command.subList(2, command.size())))
        .orElse(empty);
  }

  private boolean isStoredIn(CatalogEntry entry) {
    return entry.database() == database && entry.name().equals(name) && entry.kind().equals(KIND);
  }

  /** Returns a copy that also has these terms. As in Redis, an empty term is ignored. */
  SpellingDictionary with(List<String> added) {
    List<String> merged = new ArrayList<>(terms.size() + added.size());
    int copied = 0;
    for (String term : new TreeSet<>(added)) {
      int insertionPoint = -1 - Collections.binarySearch(terms, term);
      if (insertionPoint >= 0 && !term.isEmpty()) {
        merged.addAll(terms.subList(copied, insertionPoint));
        merged.add(term);
        copied = insertionPoint;
      }
    }
    merged.addAll(terms.subList(copied, terms.size()));
    return new SpellingDictionary(database, name, merged);
  }

  SpellingDictionary without(List<String> removed) {
    List<String> kept = new ArrayList<>(terms);
    kept.removeAll(new TreeSet<>(removed));
    return new SpellingDictionary(database, name, kept);
  }

  /** Returns this dictionary's catalog entry. An empty dictionary has none. */
  Optional<CatalogEntry> entry() {
    List<String> command = new ArrayList<>(List.of(KIND, name));
    command.addAll(terms);
    return terms.isEmpty()
        ? Optional.empty()
        : Optional.of(new CatalogEntry(database, name, List.of(command)));
  }

  /** Returns a copy of the catalog in which this dictionary replaces its earlier version. */
  List<CatalogEntry> storeIn(List<CatalogEntry> catalog) {
    return Stream.concat(catalog.stream().filter(entry -> !isStoredIn(entry)), entry().stream())
        .toList();
  }

  /** Throws {@link #tooLarge} if this dictionary exceeds {@link #BYTES_MAX}. */
  void checkSize() {
    if (entry().map(IndexCatalog::commandBytes).orElse(0L) > BYTES_MAX) {
      throw tooLarge();
    }
  }

  static CommandError tooLarge() {
    return new CommandError("A dictionary may have at most 2 MB of terms");
  }
}
