package io.hydrion.store.stream;

import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.index.IdTree;
import io.hydrion.util.Buffers;
import io.hydrion.util.Varint;
import java.nio.ByteBuffer;

/**
 * Iterates over the entries of a stream between two IDs, in either direction. Data about an entry
 * is valid until the next change of the stream; to continue after a change, call {@link #seek}
 * again.
 */
public final class StreamCursor {
  private final OverflowBlocks overflow;
  private final StreamBlocks blocks;
  private final IdTree tree;

  private long startMs;
  private long startSeq;
  private long endMs;
  private long endSeq;
  private boolean reverse;

  /** The current block; 0 at the end of the iteration. */
  private int block;

  private ByteBuffer chunk = Buffers.EMPTY;
  private int base;

  /**
   * The cursor's offset: the start of the next entry when iterating forward, or the end of the
   * previous entry when iterating backward.
   */
  private int place;

  private int start;
  private int end;

  /**
   * The address of the stream block that the cursor last moved into. It stays set after the
   * iteration ends.
   */
  private int entered;

  // The position saved by mark(): a block, an entry's offset in it, and the entry's ID.
  private int markBlock;
  private int markPlace;
  private long markMs;
  private long markSeq;

  // The position and ID of the stream entry at the cursor.
  private int entry;
  private long ms;
  private long seq;
  private int body;

  // The state for iterating over the current entry's fields.
  private boolean sameFields;
  private int fields;
  private int fieldsLeft;
  private int nextName;
  private int nextValue;
  private int fieldOffset;
  private int fieldLength;
  private int valueOffset;
  private int valueLength;

  StreamCursor(OverflowBlocks overflow, StreamBlocks blocks) {
    this.overflow = overflow;
    this.blocks = blocks;
    tree = blocks.newTree();
  }

  /** Prepares to iterate over the entries from one ID to another, both inclusive. */
  public void seek(long fromMs, long fromSeq, long toMs, long toSeq, boolean backwards) {
    startMs = fromMs;
    startSeq = fromSeq;
    endMs = toMs;
    endSeq = toSeq;
    reverse = backwards;
    int last = blocks.lastBlock();
    if (last == 0) {
      block = 0;
    } else if (backwards) {
      enter(tree.floor(toMs, toSeq) ? StreamBlocks.address(tree) : 0);
    } else if (compareFirst(last, fromMs, fromSeq) <= 0) {
      enter(last);
    } else {
      boolean found = tree.floor(fromMs, fromSeq) || tree.first();
      enter(found ? StreamBlocks.address(tree) : 0);
    }
  }

  private int compareFirst(int ofBlock, long toMs, long toSeq) {
    ByteBuffer a = overflow.chunk(ofBlock);
    int at = overflow.offset(ofBlock);
    return StreamBlocks.compare(
        Buffers.getLong(a, at + StreamBlock.MS),
        Buffers.getLong(a, at + StreamBlock.SEQ),
        toMs,
        toSeq);
  }

  private void enter(int address) {
    block = address;
    if (address != 0) {
      entered = address;
      chunk = overflow.chunk(address);
      base = overflow.offset(address);
      start = base + Buffers.getInt(chunk, base + StreamBlock.START);
      end = base + Buffers.getInt(chunk, base + StreamBlock.USED);
      place = reverse ? end : start;
    }
  }

  /** Moves to the next or previous block; false when there is none. */
  private boolean moveBlock() {
    if (reverse) {
      enter(tree.previous() ? StreamBlocks.address(tree) : 0);
    } else {
      enter(block != blocks.lastBlock() && tree.next() ? StreamBlocks.address(tree) : 0);
    }
    return block != 0;
  }

  /** Moves to the next entry; false when there is none. */
  public boolean next() {
    while (block != 0) {
      if (place == (reverse ? start : end)) {
        if (!moveBlock()) {
          return false;
        }
        continue;
      }
      entry = reverse ? StreamBlock.before(chunk, place) : place;
      readId();
      place = reverse ? entry : StreamBlock.behind(chunk, entry);
      if (!isLive()) {
        continue; // after XSETID, its ID may be above those of later entries
      }
      if (reverse) {
        if (StreamBlocks.compare(ms, seq, startMs, startSeq) < 0) {
          block = 0;
        } else if (StreamBlocks.compare(ms, seq, endMs, endSeq) <= 0) {
          return true;
        }
      } else if (StreamBlocks.compare(ms, seq, endMs, endSeq) > 0) {
        block = 0;
      } else if (StreamBlocks.compare(ms, seq, startMs, startSeq) >= 0) {
        return true;
      }
    }
    return false;
  }

  /** Saves the current entry of a forward iteration, for {@link #rewind}. */
  public void mark() {
    markBlock = block;
    markPlace = entry - base;
    markMs = ms;
    markSeq = seq;
  }

  /**
   * Rewinds the cursor, so that the next stream entry is the one saved by {@link #mark}. That entry
   * must still exist.
   */
  public void rewind() {
    if (entered == markBlock) {
      enter(markBlock);
      place = base + markPlace;
    } else {
      seek(markMs, markSeq, endMs, endSeq, false);
    }
  }

  private boolean isLive() {
    return (Buffers.get(chunk, entry) & StreamBlock.GONE) == 0;
  }

  private void readId() {
    int at = entry + 1 + Varint.size(Varint.get(chunk, entry + 1));
    long msDelta = StreamBlock.getWide(chunk, at);
    at += StreamBlock.wideSize(msDelta);
    long seqDelta = StreamBlock.getWide(chunk, at);
    body = at + StreamBlock.wideSize(seqDelta);
    ms = Buffers.getLong(chunk, base + StreamBlock.MS) + msDelta;
    seq = Buffers.getLong(chunk, base + StreamBlock.SEQ) + Varint.unzigzag(seqDelta);
  }

  /** Finds the entry with an ID. */
  public boolean find(long ofMs, long ofSeq) {
    seek(ofMs, ofSeq, ofMs, ofSeq, false);
    return next();
  }

  /** The number of entries left in the iteration, counting at most {@code most}. */
  public long count(long most) {
    assert !reverse;
    long n = 0;
    while (n < most && block != 0) {
      if (place == end) {
        moveBlock();
      } else if (place == start && isWhole()) {
        n += StreamBlock.liveCount(chunk, base);
        moveBlock();
      } else {
        n += next() ? 1 : 0;
      }
    }
    return Math.min(n, most);
  }

  /** Whether the iteration includes all entries of the current block. */
  private boolean isWhole() {
    if (compareFirst(block, startMs, startSeq) < 0) {
      return false;
    }
    if (block == blocks.lastBlock()) {
      return blocks.compareTo(StreamBlocks.LAST_ID, endMs, endSeq) <= 0;
    }
    if (endMs == -1 && endSeq == -1) {
      return true;
    }
    boolean whole = tree.next() && compareFirst(StreamBlocks.address(tree), endMs, endSeq) <= 0;
    tree.previous();
    return whole;
  }

  /** Whether the last entry of a block, deleted or not, has an ID below the given one. */
  boolean isBlockBelow(int ofBlock, long toMs, long toSeq) {
    ByteBuffer a = overflow.chunk(ofBlock);
    int at = overflow.offset(ofBlock);
    int last = StreamBlock.before(a, at + Buffers.getInt(a, at + StreamBlock.USED));
    return StreamBlocks.compareEntry(a, at, last, toMs, toSeq) < 0;
  }

  // ---- the current entry

  int block() {
    return block;
  }

  int entry() {
    return entry;
  }

  public long ms() {
    return ms;
  }

  public long seq() {
    return seq;
  }

  /** Starts reading the fields of the current entry, and returns how many there are. */
  public int openFields() {
    int at = body;
    sameFields = (Buffers.get(chunk, entry) & StreamBlock.SAME_FIELDS) != 0;
    if (sameFields) {
      nextName = base + StreamBlock.FIELDS;
      fields = (int) Varint.get(chunk, nextName);
      nextName += Varint.size(fields);
    } else {
      fields = (int) Varint.get(chunk, at);
      at += Varint.size(fields);
    }
    nextValue = at;
    fieldsLeft = fields;
    return fields;
  }

  /** Moves to the next field; false when there is none. */
  public boolean nextField() {
    if (fieldsLeft == 0) {
      return false;
    }
    fieldsLeft--;
    int name = sameFields ? nextName : nextValue;
    fieldLength = (int) Varint.get(chunk, name);
    fieldOffset = name + Varint.size(fieldLength);
    nextName = fieldOffset + fieldLength;
    int value = sameFields ? nextValue : nextName;
    valueLength = (int) Varint.get(chunk, value);
    valueOffset = value + Varint.size(valueLength);
    nextValue = valueOffset + valueLength;
    return true;
  }

  /** The buffer that contains the current field and its value. */
  public ByteBuffer bytes() {
    return chunk;
  }

  public int fieldOffset() {
    return fieldOffset;
  }

  public int fieldLength() {
    return fieldLength;
  }

  public int valueOffset() {
    return valueOffset;
  }

  public int valueLength() {
    return valueLength;
  }
}
