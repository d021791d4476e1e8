package io.hydrion.module.search.index;

import io.hydrion.module.search.schema.DocumentAnalysis;
import io.hydrion.util.Slots;

/** The keys of a segment's documents, which are numbered from 0, and some figures of each. */
public final class DocumentTable {
  /** What the arrays take for a document, in bytes. */
  private static final int ROW_BYTES = 30;

  private final ByteColumn keys;
  private final long[] labels;
  private final long[] fingerprints;
  private final float[] lengths;
  private final float[] frequenciesMax;
  private final int[] weights;
  private final short[] slots;

  /** By label, with linear probing: a document's number plus 1, or 0. */
  private final int[] table;

  /** For these keys, whose rows {@link #set} or {@link #copy} must fill before it is shared. */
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

  /** The document with a label, deleted or not; -1 if there is none. */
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

  /** See {@link DocumentAnalysis#labelOf}. */
  public long label(int document) {
    return labels[document];
  }

  long fingerprint(int document) {
    return fingerprints[document];
  }

  /** See {@link DocumentAnalysis#length}. */
  public float length(int document) {
    return lengths[document];
  }

  /** How often it has its most frequent term, counted with the weights of the fields. */
  public float frequencyMax(int document) {
    return frequenciesMax[document];
  }

  /** A number in proportion to its share of the segment's memory. */
  int weight(int document) {
    return weights[document];
  }

  /** The hash slot of its key. */
  public int slot(int document) {
    return slots[document];
  }

  /** The heap of the keys and of the table that finds them. */
  long keyBytes() {
    return keys.bytes() + (long) Integer.BYTES * table.length;
  }

  /** The heap of the rest. */
  long rowBytes() {
    return 9L * ByteColumn.HEADER_BYTES + (long) ROW_BYTES * labels.length;
  }
}
