package io.hydrion.module.search.index;

/**
 * The heap that an index or a segment takes, in bytes.
 *
 * @param terms dictionaries and postings, and the documents that are not in a segment yet
 * @param documents their lengths, fingerprints and the like
 * @param columns numbers, places and sort keys
 */
public record IndexSize(long terms, long documents, long keys, long columns, long vectors) {
  public long total() {
    return terms + documents + keys + columns + vectors;
  }

  IndexSize plus(IndexSize other) {
    return new IndexSize(
        terms + other.terms,
        documents + other.documents,
        keys + other.keys,
        columns + other.columns,
        vectors + other.vectors);
  }
}
