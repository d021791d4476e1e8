package io.hydrion.module.search.index;

import io.hydrion.module.search.schema.DocumentAnalysis;
import io.hydrion.util.Slots;

/** The keys and per-document statistics of an index segment. Documents are numbered from 0. */
public final class DocumentTable {
  /** The bytes that each document occupies in this table's parallel arrays. */
  private static final int ROW_BYTES = 30;

  private final ByteColumn keys;
  private final long[] labels;
  private final long[] fingerprints;
  private final float[] lengths;
  private final float[] frequenciesMax;
  private final int[] weights;
  private final short[] slots;

  /**
   * A linear-probing hash table that finds documents by label (key hash). Each entry is a document
   * number plus 1, or 0 if empty.
   */
  private final int[] table;

  /**
   * Creates a table for the given keys. Each row must be filled with {@link #set} or {@link #copy}
   * before the table is published.
   */
  DocumentTable(ByteColumn keys) {
    this.keys = keys;
    int count = keys.size();
    labels = new long[count];
    fingerprints = new long[count];
    lengths = new float[count];
    frequenciesMax = new float[count];
    weights = new int[count];
    slots = new short[count];
    table = new int[2 * count + 1];
  }

  void set(int document, DocumentAnalysis from) {
    enter(document, from.label());
    fingerprints[document] = from.fingerprint();
    lengths[document] = from.length();
    weights[document] = from.bytes();
    slots[document] = (short) Slots.of(from.key(), 0, from.key().length);
  }

  void copy(int document, DocumentTable from, int its) {
    enter(document, from.labels[its]);
    fingerprints[document] = from.fingerprints[its];
    lengths[document] = from.lengths[its];
    frequenciesMax[document] = from.frequenciesMax[its];
    weights[document] = from.weights[its];
    slots[document] = from.slots[its];
  }

  void raiseFrequency(int document, float frequency) {
    frequenciesMax[document] = Math.max(frequenciesMax[document], frequency);
  }

  private void enter(int document, long label) {
    labels[document] = label;
    table[placeOf(label)] = document + 1;
  }

  /**
   * Returns the number of the document with this label (key hash), even if it is deleted, or -1 if
   * there is none.
   */
  public int find(long label) {
    return table[placeOf(label)] - 1;
  }

  private int placeOf(long label) {
    int place = (int) ((label >>> 32) * table.length >>> 32);
    while (table[place] != 0 && labels[table[place] - 1] != label) {
      place = place + 1 == table.length ? 0 : place + 1;
    }
    return place;
  }

  public int size() {
    return labels.length;
  }

  public ByteColumn keys() {
    return keys;
  }

  /**
   * Returns a document's label, the hash that identifies its key; see {@link
   * DocumentAnalysis#labelOf}.
   */
  public long label(int document) {
    return labels[document];
  }

  long fingerprint(int document) {
    return fingerprints[document];
  }

  /** Returns the document length used for scoring; see {@link DocumentAnalysis#length}. */
  public float length(int document) {
    return lengths[document];
  }

  /** Returns the frequency of a document's most frequent term, weighted by field. */
  public float frequencyMax(int document) {
    return frequenciesMax[document];
  }

  /** Returns a number proportional to a document's share of the segment's memory. */
  int weight(int document) {
    return weights[document];
  }

  /** Returns the hash slot of a document's key. */
  public int slot(int document) {
    return slots[document];
  }

  /** Returns the heap bytes used by the keys and their lookup table. */
  long keyBytes() {
    return keys.bytes() + (long) Integer.BYTES * table.length;
  }

  /** Returns the heap bytes used by the per-document statistics, excluding the keys. */
  long rowBytes() {
    return 9L * ByteColumn.HEADER_BYTES + (long) ROW_BYTES * labels.length;
  }
}
