package io.hydrion.store.stream;

import io.hydrion.store.list.ListpackSize;
import io.hydrion.util.Buffers;
import io.hydrion.util.ByteRanges;
import io.hydrion.util.Varint;
import java.nio.ByteBuffer;

/**
 * The layout of an arena block that holds stream entries. The static methods take the block's
 * buffer and offset.
 */
final class StreamBlock {
  /*
   * A block:
   *   4 bytes   size of the arena block
   *   4 bytes   bytes in use, including these fields
   *   16 bytes  the ID of the first entry that was added
   *   4 bytes   number of entries
   *   4 bytes   number of deleted entries, including those that have been removed
   *   4 bytes   the size of Redis's listpack for the same entries, without the two counts: it
   *             determines when a block is full, so that trimming whole blocks leaves the same
   *             entries as in Redis
   *   4 bytes   start of the first entry
   *   the field names of the first entry: Varint of their number; each preceded by a Varint of its
   *   length
   *   the entries
   *
   * An entry: flags (1); Varint of the length of everything up to the trailer; the difference
   * between its ID and the block's, as two wide varints, the second one zigzag; if the field names
   * are not the block's, a Varint of the number of fields, and before each value the field with a
   * Varint of its length; the values, each preceded by a Varint of its length. The trailer is the
   * number of bytes before it, as a varint that is read backwards.
   */
  static final int BYTES = 0;
  static final int USED = 4;
  static final int MS = 8;
  static final int SEQ = 16;
  static final int LIVE = 24;
  static final int DELETED = 28;
  static final int LISTPACK = 32;
  static final int START = 36;
  static final int FIELDS = 40;

  /** Flag of an entry: it has been deleted. */
  static final int GONE = 1;

  /** Entry flag: the entry has the field names stored in the block's header, and omits them. */
  static final int SAME_FIELDS = 2;

  /** The maximum size of a listpack in bytes. */
  private static final int LISTPACK_MAX = 1 << 30;

  private StreamBlock() {}

  // ---- 64-bit varints

  static int wideSize(long n) {
    return n == 0 ? 1 : (Long.SIZE - Long.numberOfLeadingZeros(n) + 6) / 7;
  }

  static int putWide(ByteBuffer a, int at, long n) {
    int i = at;
    long rest = n;
    while ((rest & ~0x7fL) != 0) {
      Buffers.put(a, i++, (byte) (rest | 0x80));
      rest >>>= 7;
    }
    Buffers.put(a, i++, (byte) rest);
    return i;
  }

  static long getWide(ByteBuffer a, int at) {
    long n = 0;
    int i = at;
    for (int shift = 0; ; shift += 7) {
      int b = Buffers.get(a, i++);
      n |= (long) (b & 0x7f) << shift;
      if (b >= 0) {
        return n;
      }
    }
  }

  // ---- sizes

  static int liveCount(ByteBuffer a, int at) {
    return Buffers.getInt(a, at + LIVE);
  }

  static int deletedCount(ByteBuffer a, int at) {
    return Buffers.getInt(a, at + DELETED);
  }

  /** The total length of all fields and values. */
  static long payload(ByteRanges from, int first, int words) {
    long sum = 0;
    for (int i = first; i < first + words; i++) {
      sum += from.length(i);
    }
    return sum;
  }

  /**
   * Whether a stream entry with this payload size must start a new block, because the current block
   * would exceed the configured limits.
   */
  static boolean isFull(ByteBuffer a, int at, long payload, long bytesMax, long entriesMax) {
    int live = liveCount(a, at);
    int deleted = deletedCount(a, at);
    long listpack =
        Buffers.getInt(a, at + LISTPACK)
            + 0L
            + ListpackSize.integer(live)
            + ListpackSize.integer(deleted);
    long max = bytesMax == 0 || bytesMax > LISTPACK_MAX ? LISTPACK_MAX : bytesMax;
    return listpack + payload >= max || (entriesMax > 0 && (long) live + deleted >= entriesMax);
  }

  /** Whether a payload is too large for any block. */
  static boolean isTooLarge(long payload) {
    return payload > LISTPACK_MAX;
  }

  /** Whether an entry's field names equal those in the block's header, in the same order. */
  static boolean hasFields(ByteBuffer a, int at, ByteRanges from, int first, int words) {
    int place = at + FIELDS;
    long n = Varint.get(a, place);
    if (n != words / 2) {
      return false;
    }
    place += Varint.size(n);
    for (int i = first; i < first + words; i += 2) {
      int length = (int) Varint.get(a, place);
      place += Varint.size(length);
      if (length != from.length(i)
          || !Buffers.equal(a, place, from.buffer(i), from.offset(i), length)) {
        return false;
      }
      place += length;
    }
    return true;
  }

  /** The size of the field names at the start of a block. */
  static long fieldsBytes(ByteRanges from, int first, int words) {
    long n = Varint.size(words / 2);
    for (int i = first; i < first + words; i += 2) {
      n += Varint.size(from.length(i)) + (long) from.length(i);
    }
    return n;
  }

  /** The size of a stream entry's body, which excludes its flags, length prefix and trailer. */
  static long bodyBytes(
      ByteRanges from, int first, int words, boolean same, long msDelta, long seqDelta) {
    long n = wideSize(msDelta) + wideSize(Varint.zigzag(seqDelta));
    if (!same) {
      n += Varint.size(words / 2);
    }
    for (int i = same ? first + 1 : first; i < first + words; i += same ? 2 : 1) {
      n += Varint.size(from.length(i)) + (long) from.length(i);
    }
    return n;
  }

  /** The size of an entry with a body of this length. */
  static long entryBytes(long body) {
    long head = 1 + Varint.size(body) + body;
    return head + Varint.size(head);
  }

  // ---- writing

  /** Begins a block whose first entry has these fields. */
  static void begin(
      ByteBuffer a, int at, int bytes, long ms, long seq, ByteRanges from, int first, int words) {
    Buffers.putInt(a, at + BYTES, bytes);
    Buffers.putLong(a, at + MS, ms);
    Buffers.putLong(a, at + SEQ, seq);
    Buffers.putInt(a, at + LIVE, 0);
    Buffers.putInt(a, at + DELETED, 0);
    int listpack = ListpackSize.FRAME + ListpackSize.integer(words / 2) + ListpackSize.integer(0);
    int place = Varint.put(a, at + FIELDS, words / 2);
    for (int i = first; i < first + words; i += 2) {
      place = putBytes(a, place, from, i);
      listpack += ListpackSize.element(from.buffer(i), from.offset(i), from.length(i));
    }
    Buffers.putInt(a, at + LISTPACK, listpack);
    Buffers.putInt(a, at + START, place - at);
    Buffers.putInt(a, at + USED, place - at);
  }

  private static int putBytes(ByteBuffer a, int at, ByteRanges from, int i) {
    int length = from.length(i);
    int place = Varint.put(a, at, length);
    Buffers.copy(from.bytes(i), from.offset(i), a, place, length);
    return place + length;
  }

  /** Appends an entry, for which there must be space. */
  static void append(
      ByteBuffer a,
      int at,
      ByteRanges from,
      int first,
      int words,
      boolean same,
      long msDelta,
      long seqDelta,
      int body) {
    int start = at + Buffers.getInt(a, at + USED);
    Buffers.put(a, start, (byte) (same ? SAME_FIELDS : 0));
    int place = Varint.put(a, start + 1, body);
    place = putWide(a, place, msDelta);
    place = putWide(a, place, Varint.zigzag(seqDelta));
    int listpack = ListpackSize.integer(same ? SAME_FIELDS : 0) + ListpackSize.integer(msDelta);
    listpack += ListpackSize.integer(seqDelta);
    int elements = words / 2 + 3;
    if (!same) {
      place = Varint.put(a, place, words / 2);
      listpack += ListpackSize.integer(words / 2);
      elements += words / 2 + 1;
    }
    for (int i = same ? first + 1 : first; i < first + words; i += same ? 2 : 1) {
      place = putBytes(a, place, from, i);
      listpack += ListpackSize.element(from.buffer(i), from.offset(i), from.length(i));
    }
    place = putTrailer(a, place, place - start);
    Buffers.putInt(a, at + USED, place - at);
    Buffers.putInt(a, at + LIVE, liveCount(a, at) + 1);
    listpack += Buffers.getInt(a, at + LISTPACK) + ListpackSize.integer(elements);
    Buffers.putInt(a, at + LISTPACK, listpack);
  }

  private static int putTrailer(ByteBuffer a, int at, int n) {
    int size = Varint.size(n);
    int rest = n;
    for (int i = size - 1; i >= 0; i--) {
      Buffers.put(a, at + i, (byte) (rest & 0x7f | (i > 0 ? 0x80 : 0)));
      rest >>>= 7;
    }
    return at + size;
  }

  /** The size of the deleted entries that are still in a block. */
  static int deletedBytes(ByteBuffer a, int at) {
    int bytes = 0;
    int end = at + Buffers.getInt(a, at + USED);
    for (int i = at + Buffers.getInt(a, at + START), next; i < end; i = next) {
      next = behind(a, i);
      bytes += (Buffers.get(a, i) & GONE) == 0 ? 0 : next - i;
    }
    return bytes;
  }

  /**
   * Compacts a stream block by removing its deleted entries. The last entry's ID is always kept,
   * since trimming depends on it.
   *
   * @return the bytes in use
   */
  static int removeDeleted(ByteBuffer a, int at) {
    int end = at + Buffers.getInt(a, at + USED);
    int to = at + Buffers.getInt(a, at + START);
    for (int i = to, next; i < end; i = next) {
      next = behind(a, i);
      if ((Buffers.get(a, i) & GONE) == 0) {
        Buffers.copy(a, i, a, to, next - i);
        to += next - i;
      } else if (next == end) {
        int id = idAt(a, i);
        int idBytes = fieldsAt(a, i) - id;
        Buffers.put(a, to, (byte) GONE);
        int place = Varint.put(a, to + 1, idBytes);
        Buffers.copy(a, id, a, place, idBytes);
        to = putTrailer(a, place + idBytes, place + idBytes - to);
      }
    }
    Buffers.putInt(a, at + USED, to - at);
    return to - at;
  }

  // ---- entry offsets

  /** The offset of a stream entry's encoded ID. */
  static int idAt(ByteBuffer a, int entry) {
    return entry + 1 + Varint.size(Varint.get(a, entry + 1));
  }

  static int fieldsAt(ByteBuffer a, int entry) {
    int id = idAt(a, entry);
    int seq = id + wideSize(getWide(a, id));
    return seq + wideSize(getWide(a, seq));
  }

  static int fieldsEnd(ByteBuffer a, int entry) {
    return idAt(a, entry) + (int) Varint.get(a, entry + 1);
  }

  /** The start of the entry that ends at a position. */
  static int before(ByteBuffer a, int end) {
    int i = end - 1;
    int n = Buffers.get(a, i) & 0x7f;
    for (int shift = 7; Buffers.get(a, i) < 0; shift += 7) {
      i--;
      n |= (Buffers.get(a, i) & 0x7f) << shift;
    }
    return i - n;
  }

  /** The end of the entry that starts at a position. */
  static int behind(ByteBuffer a, int start) {
    int body = (int) Varint.get(a, start + 1);
    int head = 1 + Varint.size(body) + body;
    return start + head + Varint.size(head);
  }
}
