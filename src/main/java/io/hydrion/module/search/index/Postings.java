package io.hydrion.module.search.index;

/** A cursor over the documents of a segment that have a term, and over its occurrences in each. */
public final class Postings {
  /*
   * All numbers are varints. A list is the count of its postings, then the postings in blocks of 32.
   * A full block begins with how far it advances the document number, and its length, so that it
   * can be skipped.
   *
   * A posting is the distance from the previous document, the length of the occurrences, and these.
   * An occurrence is twice the distance from the previous position, plus 1 if the number of its
   * field follows. Else it is in the same field as the previous one, or in field 0.
   */

  /** The document after the last one. */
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

  /** How many documents it has, deleted ones too. */
  public int count() {
    return count;
  }

  /** Moves to the first document from a number on, which must be beyond the current one. */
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

  /** Moves before the first occurrence in the current document, and returns their size in bytes. */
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

  /** Writes lists, one after the other. */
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

    /** Adds the current posting of another list, under a new number. */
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

    /** Ends a list; false if it is empty, and has been left out. */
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

    /** How many postings all lists have. */
    long postings() {
      return postings;
    }

    ByteColumn build() {
      return lists.build();
    }
  }
}
