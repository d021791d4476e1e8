package io.hydrion.module.search.index;

/** A cursor over the documents of a segment that have a term, and over its occurrences in each. */
public final class Postings {
  /*
   * All numbers are varints. A posting list is the number of postings, followed by the postings in
   * blocks of 32. A full block begins with its total document number delta and its length in bytes,
   * so that it can be skipped.
   *
   * A posting is the delta from the previous document number, the byte length of the occurrences,
   * and the occurrences. An occurrence is twice the delta from the previous position, plus 1 if a
   * field number follows. Without a field number, it is in the same field as the previous
   * occurrence, or in field 0 if it is the first.
   */

  /** The sentinel document number that marks the end of a posting list. */
  public static final int END = Integer.MAX_VALUE;

  private static final int BLOCK = 32;

  private final byte[] bytes;
  private final int count;
  private int at;
  private int passed;
  private int document = -1;
  private int occurrencesStart;
  private int occurrencesEnd;
  private int field;
  private int position;

  Postings(ByteColumn lists, int term) {
    bytes = lists.page(term);
    at = lists.offset(term);
    count = varint();
    occurrencesEnd = at;
  }

  /** Returns the number of documents in this posting list, including deleted ones. */
  public int count() {
    return count;
  }

  /**
   * Advances to the first document numbered {@code target} or higher. The target must be past the
   * current document.
   */
  public int advance(int target) {
    at = occurrencesEnd;
    while (passed < count) {
      if (passed % BLOCK == 0 && count - passed >= BLOCK) {
        int last = document + varint();
        int length = varint();
        if (last < target) {
          document = last;
          at += length;
          passed += BLOCK;
          continue;
        }
      }
      passed++;
      document += varint();
      int length = varint();
      if (document >= target) {
        occurrencesStart = at;
        occurrencesEnd = at + length;
        return document;
      }
      at += length;
    }
    return END;
  }

  /**
   * Rewinds to before the term's first occurrence in the current document, and returns the encoded
   * size of all its occurrences in bytes.
   */
  public int rewind() {
    at = occurrencesStart;
    field = 0;
    position = 0;
    return occurrencesEnd - occurrencesStart;
  }

  /** Moves to the next occurrence; false if there is none. */
  public boolean nextOccurrence() {
    if (at == occurrencesEnd) {
      return false;
    }
    int code = varint();
    position += code >>> 1;
    if ((code & 1) != 0) {
      field = varint();
    }
    return true;
  }

  /** The number of the field that the occurrence is in. */
  public int field() {
    return field;
  }

  public int position() {
    return position;
  }

  private int varint() {
    int number = 0;
    for (int shift = 0; ; shift += 7) {
      byte next = bytes[at++];
      number |= (next & 0x7f) << shift;
      if (next >= 0) {
        return number;
      }
    }
  }

  /** Encodes posting lists, one after another. */
  static final class Writer {
    private final ByteColumn.Builder lists = new ByteColumn.Builder();
    private final ByteSink occurrences = new ByteSink();
    private final ByteSink block = new ByteSink();
    private final ByteSink blocks = new ByteSink();
    private final ByteSink list = new ByteSink();
    private long postings;
    private int count;
    private int document = -1;
    private int documentBeforeBlock = -1;
    private int field;
    private int position;

    /** Adds an occurrence to the posting that {@link #endPosting} will write. */
    void addOccurrence(int inField, int atPosition) {
      occurrences.varint((atPosition - position) << 1 | (inField == field ? 0 : 1));
      if (inField != field) {
        occurrences.varint(inField);
      }
      field = inField;
      position = atPosition;
    }

    void endPosting(int ofDocument) {
      add(ofDocument, occurrences.bytes(), 0, occurrences.length());
      occurrences.clear();
      field = 0;
      position = 0;
    }

    /** Copies the current posting of another posting list, giving it a new document number. */
    void copyPosting(int ofDocument, Postings from) {
      add(
          ofDocument,
          from.bytes,
          from.occurrencesStart,
          from.occurrencesEnd - from.occurrencesStart);
    }

    private void add(int next, byte[] from, int offset, int length) {
      block.varint(next - document);
      block.varint(length);
      block.write(from, offset, length);
      document = next;
      if (++count % BLOCK == 0) {
        blocks.varint(document - documentBeforeBlock);
        blocks.varint(block.length());
        blocks.write(block);
        block.clear();
        documentBeforeBlock = document;
      }
    }

    /**
     * Finishes the current posting list. Returns false, and writes nothing, if the list is empty.
     */
    boolean endList() {
      if (count == 0) {
        return false;
      }
      list.varint(count);
      list.write(blocks);
      list.write(block);
      lists.add(list.bytes(), 0, list.length());
      list.clear();
      blocks.clear();
      block.clear();
      postings += count;
      count = 0;
      document = -1;
      documentBeforeBlock = -1;
      return true;
    }

    /** Returns the total number of postings in all lists written. */
    long postings() {
      return postings;
    }

    ByteColumn build() {
      return lists.build();
    }
  }
}
