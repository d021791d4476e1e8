package io.hydrion.module.search.index;

/**
 * The heap usage of an index or segment, in bytes.
 *
 * @param terms term dictionaries, postings, and buffered documents that are not in a segment yet
 * @param documents per-document data such as lengths and fingerprints
 * @param columns numbers, geo positions and sort keys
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
