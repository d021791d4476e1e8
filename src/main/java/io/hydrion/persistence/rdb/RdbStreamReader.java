package io.hydrion.persistence.rdb;

import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.persistence.rdb.encoding.Listpack;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbInput;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.util.ByteRanges;
import io.hydrion.util.Bytes;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import it.unimi.dsi.fastutil.longs.LongArrayList;

/**
 * Reads streams: entries in listpacks with a common first ID and common fields, then the groups.
 */
final class RdbStreamReader {
  private static final int DELETED = 1;
  private static final int SAME_FIELDS = 2;
  private static final int ID_BYTES = 16;
  private static final int PENDING = 4;
  private static final long TAKEN = -1;

  private final RdbInput in;
  private final ValueSink sink;
  private final RdbString s = new RdbString();
  private final RdbString name = new RdbString();
  private final Words words = new Words();

  /** The pending entries of a group in the order of their IDs: ms, seq, delivery time and count. */
  private final LongArrayList pending = new LongArrayList();

  private long takenDeliveries;
  private long length;
  private long firstMs;
  private long firstSeq;
  private long lastMs;
  private long lastSeq;

  RdbStreamReader(RdbInput in, ValueSink sink) {
    this.in = in;
    this.sink = sink;
  }

  void read(int type) {
    long nodes = in.count(2);
    for (long i = 0; i < nodes; i++) {
      in.string(name);
      if (name.length() != ID_BYTES) {
        throw corrupt();
      }
      long ms = Long.reverseBytes(Bytes.getLong(name.bytes(), name.offset()));
      long seq = Long.reverseBytes(Bytes.getLong(name.bytes(), name.offset() + 8));
      in.string(s);
      try {
        words.begin(s.bytes());
        node(new Listpack(s), ms, seq);
        words.begin(Bytes.EMPTY); // drop the reference to the stream node, which may be large
      } catch (RdbFormatException e) {
        throw new RdbFormatException("Stream listpack integrity check failed: " + e.reason());
      }
    }
    state(type);
    long groups = in.count(4);
    for (long i = 0; i < groups; i++) {
      group(type);
    }
    if (type >= RdbType.STREAM_LISTPACKS_4) {
      marks();
    }
  }

  /** Reads the idempotency IDs that a stream stores for each producer. */
  private void marks() {
    long seconds = in.length();
    long sizeMax = in.length();
    if (seconds < 1 || seconds > Integer.MAX_VALUE || sizeMax < 1 || sizeMax > Integer.MAX_VALUE) {
      throw corrupt();
    }
    boolean isUsed = false;
    for (long producers = in.count(2); producers > 0; producers--) {
      in.string(name);
      byte[] producer = name.copy();
      for (long entries = in.count(3); entries > 0; entries--) {
        if (!isUsed) {
          sink.idempotencySettings((int) seconds, (int) sizeMax);
          isUsed = true;
        }
        in.string(name);
        in.hold(name);
        long ms = in.length();
        long seq = in.length();
        in.release();
        sink.idempotentId(producer, name, ms, seq);
      }
    }
    long added = in.length();
    long duplicates = in.length();
    boolean isConfigured = seconds != RdbStreamWriter.UNUSED || sizeMax != RdbStreamWriter.UNUSED;
    if (isUsed || isConfigured || added > 0) {
      if (!isUsed) {
        sink.idempotencySettings((int) seconds, (int) sizeMax);
      }
      sink.idempotencyCounts(added, duplicates);
    }
  }

  private static RdbFormatException corrupt() {
    return new RdbFormatException("invalid stream");
  }

  private long number(Listpack pack) {
    pack.require(s);
    if (s.length() > Bytes.LONG_TEXT_MAX || !Bytes.isLong(s.bytes(), s.offset(), s.length())) {
      throw corrupt();
    }
    return Bytes.parseLong(s.bytes(), s.offset(), s.length());
  }

  private void node(Listpack pack, long ms, long seq) {
    long valid = number(pack);
    long deleted = number(pack);
    long common = number(pack);
    addWords(pack, common);
    if (number(pack) != 0 || valid < 0 || deleted < 0) {
      throw corrupt();
    }
    int commonWords = words.size();
    long seenValid = 0;
    long seenDeleted = 0;
    while (!pack.isEmpty()) {
      long flags = number(pack);
      long entryMs = ms + number(pack);
      long entrySeq = seq + number(pack);
      words.cutTo(commonWords);
      if ((flags & SAME_FIELDS) != 0) {
        for (int i = 0; i < commonWords; i++) {
          words.repeat(i);
          addWords(pack, 1);
        }
      } else {
        addWords(pack, 2 * number(pack));
      }
      number(pack); // the number of elements in the entry, for reading backwards
      if ((flags & DELETED) != 0) {
        seenDeleted++;
        continue;
      }
      seenValid++;
      entry(entryMs, entrySeq, commonWords);
    }
    pack.next(s);
    if (seenValid != valid || seenDeleted != deleted) {
      throw corrupt();
    }
  }

  private void addWords(Listpack pack, long n) {
    if (n < 0 || n > pack.rest()) {
      throw corrupt();
    }
    for (long i = 0; i < n; i++) {
      pack.require(s);
      words.add(s);
    }
  }

  private void entry(long ms, long seq, int commonWords) {
    int count = words.size() - commonWords;
    if (count == 0 || (length > 0 && compare(ms, seq, lastMs, lastSeq) <= 0)) {
      throw corrupt();
    }
    if (length++ == 0) {
      firstMs = ms;
      firstSeq = seq;
    }
    lastMs = ms;
    lastSeq = seq;
    words.setFirst(commonWords);
    sink.streamEntry(ms, seq, words, count);
  }

  private static int compare(long ms, long seq, long otherMs, long otherSeq) {
    int byMs = Long.compareUnsigned(ms, otherMs);
    return byMs != 0 ? byMs : Long.compareUnsigned(seq, otherSeq);
  }

  private void state(int type) {
    // Skip the entry count: it can be derived, and pre-releases of Redis 5 wrote it incorrectly.
    in.length();
    long ms = in.length();
    long seq = in.length();
    if (length > 0 && compare(ms, seq, lastMs, lastSeq) < 0) {
      throw corrupt();
    }
    if (type == RdbType.STREAM_LISTPACKS) {
      sink.stream(new ValueSink.StreamState(length, ms, seq, firstMs, firstSeq, 0, 0, length));
      return;
    }
    sink.stream(
        new ValueSink.StreamState(
            length, ms, seq, in.length(), in.length(), in.length(), in.length(), in.length()));
  }

  private void group(int type) {
    in.string(name);
    in.hold(name);
    long ms = in.length();
    long seq = in.length();
    long entriesRead = type == RdbType.STREAM_LISTPACKS ? ValueSink.UNSPECIFIED : in.length();
    in.release();
    sink.streamGroup(name, ms, seq, entriesRead);
    readPending();
    long owned = 0;
    long consumers = in.count(10);
    for (long i = 0; i < consumers; i++) {
      in.string(name);
      in.hold(name);
      long seen = in.int64();
      long active = type >= RdbType.STREAM_LISTPACKS_3 ? in.int64() : seen;
      in.release();
      sink.streamConsumer(name, seen, active);
      long mine = in.count(ID_BYTES);
      for (long k = 0; k < mine; k++) {
        long ownedMs = in.int64HighFirst();
        own(ownedMs, in.int64HighFirst());
      }
      owned += mine;
    }
    if (type >= RdbType.STREAM_LISTPACKS_5) {
      long released = in.count(ID_BYTES);
      for (long i = 0; i < released; i++) {
        long releasedMs = in.int64HighFirst();
        long releasedSeq = in.int64HighFirst();
        take(releasedMs, releasedSeq);
        sink.streamReleased(releasedMs, releasedSeq, takenDeliveries);
      }
      owned += released;
    }
    if (owned * PENDING != pending.size()) {
      throw corrupt();
    }
  }

  private void readPending() {
    pending.clear();
    long n = in.count(ID_BYTES + 9);
    for (long i = 0; i < n; i++) {
      long ms = in.int64HighFirst();
      long seq = in.int64HighFirst();
      int last = pending.size() - PENDING;
      if (last >= 0 && compare(ms, seq, pending.getLong(last), pending.getLong(last + 1)) <= 0) {
        throw corrupt();
      }
      pending.add(ms);
      pending.add(seq);
      pending.add(in.int64());
      pending.add(in.length());
    }
  }

  private void own(long ms, long seq) {
    int at = take(ms, seq);
    sink.streamPending(ms, seq, pending.getLong(at + 2), takenDeliveries);
  }

  /**
   * Assigns a pending entry of the group to a consumer; no other may have it too.
   *
   * @return its index; {@link #takenDeliveries} is its delivery count
   */
  private int take(long ms, long seq) {
    int low = 0;
    int high = pending.size() / PENDING - 1;
    while (low <= high) {
      int middle = (low + high) >>> 1;
      int at = middle * PENDING;
      int order = compare(pending.getLong(at), pending.getLong(at + 1), ms, seq);
      if (order == 0) {
        long deliveries = pending.getLong(at + 3);
        if (deliveries == TAKEN) {
          throw new RdbFormatException("Stream consumer PEL entry already has a consumer assigned");
        }
        pending.set(at + 3, TAKEN);
        takenDeliveries = deliveries;
        return at;
      }
      if (order < 0) {
        low = middle + 1;
      } else {
        high = middle - 1;
      }
    }
    throw corrupt();
  }

  /**
   * The fields and values of a stream entry, preceded by the listpack node's master fields. They
   * refer to the node's array, and are copied only when an integer must be converted to text.
   */
  private static final class Words implements ByteRanges {
    private final IntArrayList offsets = new IntArrayList();
    private final IntArrayList lengths = new IntArrayList();
    private byte[] node = Bytes.EMPTY;
    private byte[] copies = new byte[256];
    private boolean isCopied;
    private int first;

    void begin(byte[] ofNode) {
      node = ofNode;
      isCopied = false;
      cutTo(0);
    }

    int size() {
      return offsets.size();
    }

    void cutTo(int words) {
      offsets.size(words);
      lengths.size(words);
    }

    void add(RdbString s) {
      if (!isCopied && s.bytes() != node) {
        isCopied = true;
        for (int i = 0; i < size(); i++) {
          offsets.set(i, copy(i, node, offsets.getInt(i), lengths.getInt(i)));
        }
      }
      add(s.bytes(), s.offset(), s.length());
    }

    void repeat(int word) {
      add(bytes(word), offsets.getInt(word), lengths.getInt(word));
    }

    private void add(byte[] a, int off, int len) {
      offsets.add(isCopied ? copy(size(), a, off, len) : off);
      lengths.add(len);
    }

    /**
     * Copies a field or value into the scratch buffer after the previous one, and returns its
     * offset.
     */
    private int copy(int word, byte[] a, int off, int len) {
      int used = word == 0 ? 0 : offsets.getInt(word - 1) + lengths.getInt(word - 1);
      if (len > copies.length - used) {
        long wanted = (long) used + len + used / 4 + 256;
        byte[] larger = wanted > Integer.MAX_VALUE - 64 ? null : Heap.tryBytes((int) wanted);
        if (larger == null) {
          throw new NoMemoryException("the heap is too full for a stream entry");
        }
        System.arraycopy(copies, 0, larger, 0, used);
        copies = larger;
      }
      System.arraycopy(a, off, copies, used, len);
      return used;
    }

    /**
     * Sets where the stream entry's fields and values start in the list of parsed strings. The
     * accessors' indexes are relative to that position.
     */
    void setFirst(int word) {
      first = word;
    }

    @Override
    public byte[] bytes(int i) {
      return isCopied ? copies : node;
    }

    @Override
    public int offset(int i) {
      return offsets.getInt(first + i);
    }

    @Override
    public int length(int i) {
      return lengths.getInt(first + i);
    }
  }
}
