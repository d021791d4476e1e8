package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.ListpackWriter;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.store.stream.ConsumerGroup;
import io.hydrion.store.stream.StreamCursor;
import io.hydrion.store.stream.StreamProducers;
import io.hydrion.store.stream.StreamValue;
import io.hydrion.util.Buffers;
import it.unimi.dsi.fastutil.ints.IntArrayList;

/**
 * Writes streams as Redis 7.2 does: entries in listpacks, then the counters and the groups; or as
 * Redis 8.8 does, if there are idempotent IDs or released entries.
 */
final class RdbStreamWriter {
  private static final int SAME_FIELDS = 2;
  private static final int NODE_ENTRIES = 100;
  private static final int NODE_BYTES = 4096;

  /**
   * The maximum size of a stream entry in a shared listpack node. A longer entry gets its own node,
   * which is written without being built in memory.
   */
  private static final int PACKED_ENTRY_MAX = 128 * 1024;

  private static final int ID_BYTES = 16;
  private static final int NODES_KEPT_BYTES = 256 * 1024;

  /**
   * Redis's default for both the retention time and the maximum count of idempotency IDs. Written
   * for streams that have no such IDs.
   */
  static final int UNUSED = 100;

  private final RdbOutput out;
  private final ListpackWriter pack;

  /**
   * The master fields of the current listpack node, with which each stream entry's fields are
   * compared.
   */
  private final RdbOutput common = new RdbOutput(false);

  private final IntArrayList commonEnds = new IntArrayList();
  private long nodeMs;
  private long nodeSeq;
  private int nodeEntries;
  private int countAt;
  private int keptMax;
  private boolean isWhole;
  private boolean hasAll;

  RdbStreamWriter(RdbOutput out, boolean padsListpacks) {
    pack = new ListpackWriter(padsListpacks);
    this.out = out;
  }

  /**
   * Writes a stream.
   *
   * @param asNew whether to use the format of Redis 8.8
   */
  void write(StreamValue stream, boolean asNew) {
    entries(stream);
    rest(stream, asNew);
  }

  /** Writes the RDB type and a stream's metadata and consumer groups, omitting its entries. */
  void writeWithoutEntries(StreamValue stream) {
    out.u8(RdbType.STREAM_LISTPACKS_5);
    out.length(0);
    rest(stream, true);
  }

  private void rest(StreamValue stream, boolean asNew) {
    hasAll = asNew;
    out.length(stream.size());
    out.length(stream.lastMs());
    out.length(stream.lastSeq());
    out.length(stream.firstMs());
    out.length(stream.firstSeq());
    out.length(stream.deletedMs());
    out.length(stream.deletedSeq());
    out.length(stream.entriesAdded());
    out.length(stream.groupCount());
    for (int i = 0; i < stream.groupCount(); i++) {
      group(stream.groupAt(i));
    }
    if (hasAll) {
      marks(stream.producers());
    }
  }

  private void marks(StreamProducers producers) {
    boolean exists = producers.exists();
    out.length(exists ? producers.duration() : UNUSED);
    out.length(exists ? producers.sizeMax() : UNUSED);
    out.length(producers.producerCount());
    for (int i = 0; i < producers.producerCount(); i++) {
      out.string(producers.nameBytes(i), producers.nameOffset(i), producers.nameLength(i));
      out.length(producers.idCount(i));
      producers.forEach(
          i,
          (a, at, n, ms, seq) -> {
            out.string(a, at, n);
            out.length(ms);
            out.length(seq);
          });
    }
    out.length(exists ? producers.added() : 0);
    out.length(exists ? producers.duplicates() : 0);
  }

  /**
   * Writes a stream's listpack nodes. Their count precedes them, so a small stream's nodes are
   * buffered while they are counted, and a large stream's are encoded twice.
   */
  private void entries(StreamValue stream) {
    RdbOutput kept = new RdbOutput(out.compresses());
    keptMax = out.isDrained() ? NODES_KEPT_BYTES : Integer.MAX_VALUE;
    isWhole = true;
    out.length(nodes(stream, kept));
    if (isWhole) {
      out.bytes(kept.array(), 0, kept.size());
    } else {
      keptMax = Integer.MAX_VALUE;
      nodes(stream, out);
    }
  }

  private long nodes(StreamValue stream, RdbOutput nodes) {
    long count = 0;
    StreamCursor at = stream.cursor();
    at.seek(0, 0, -1, -1, false);
    nodeEntries = 0;
    while (at.next()) {
      boolean isLong = isLong(at);
      if (nodeEntries > 0 && (isLong || nodeEntries == NODE_ENTRIES || pack.size() >= NODE_BYTES)) {
        endNode(nodes);
        count++;
      }
      if (isLong) {
        isWhole = false;
        if (nodes == out) {
          nodeId(out, at.ms(), at.seq());
          pack.writeThrough(out, node -> longNode(at, node));
        }
        count++;
        continue;
      }
      if (nodeEntries == 0) {
        beginNode(at);
      }
      entry(at);
    }
    if (nodeEntries > 0) {
      endNode(nodes);
      count++;
    }
    return count;
  }

  private static boolean isLong(StreamCursor at) {
    long bytes = 4L * at.openFields();
    while (bytes <= PACKED_ENTRY_MAX && at.nextField()) {
      bytes += (long) at.fieldLength() + at.valueLength();
    }
    return bytes > PACKED_ENTRY_MAX;
  }

  private static void longNode(StreamCursor at, ListpackWriter node) {
    node.number(1);
    node.number(0);
    node.number(at.openFields());
    while (at.nextField()) {
      node.string(at.bytes(), at.fieldOffset(), at.fieldLength());
    }
    node.number(0);
    node.number(SAME_FIELDS);
    node.number(0);
    node.number(0);
    int fields = at.openFields();
    while (at.nextField()) {
      node.string(at.bytes(), at.valueOffset(), at.valueLength());
    }
    node.number(fields + 3L);
  }

  private static void nodeId(RdbOutput nodes, long ms, long seq) {
    nodes.length(ID_BYTES);
    nodes.int64(Long.reverseBytes(ms));
    nodes.int64(Long.reverseBytes(seq));
  }

  private void beginNode(StreamCursor at) {
    nodeMs = at.ms();
    nodeSeq = at.seq();
    common.clear();
    commonEnds.clear();
    pack.begin();
    countAt = pack.patchable();
    pack.number(0);
    pack.number(at.openFields());
    while (at.nextField()) {
      pack.text(at.bytes(), at.fieldOffset(), at.fieldLength());
      common.bytes(at.bytes(), at.fieldOffset(), at.fieldLength());
      commonEnds.add(common.size());
    }
    pack.number(0);
  }

  private void entry(StreamCursor at) {
    boolean isSame = hasCommonFields(at);
    int fields = at.openFields();
    pack.number(isSame ? SAME_FIELDS : 0);
    pack.number(at.ms() - nodeMs);
    pack.number(at.seq() - nodeSeq);
    if (!isSame) {
      pack.number(fields);
    }
    while (at.nextField()) {
      if (!isSame) {
        pack.text(at.bytes(), at.fieldOffset(), at.fieldLength());
      }
      pack.text(at.bytes(), at.valueOffset(), at.valueLength());
    }
    pack.number(isSame ? fields + 3L : 2L * fields + 4);
    nodeEntries++;
  }

  private boolean hasCommonFields(StreamCursor at) {
    if (at.openFields() != commonEnds.size()) {
      return false;
    }
    int from = 0;
    for (int i = 0; at.nextField(); i++) {
      int end = commonEnds.getInt(i);
      if (at.fieldLength() != end - from
          || !Buffers.equal(at.bytes(), at.fieldOffset(), common.array(), from, end - from)) {
        return false;
      }
      from = end;
    }
    return true;
  }

  private void endNode(RdbOutput nodes) {
    int entries = nodeEntries;
    nodeEntries = 0;
    if ((long) nodes.size() + pack.size() > keptMax) {
      isWhole = false;
      return;
    }
    pack.patch(countAt, entries);
    nodeId(nodes, nodeMs, nodeSeq);
    pack.writeTo(nodes);
  }

  private void group(ConsumerGroup group) {
    out.string(group.nameBytes(), group.nameOffset(), group.nameLength());
    out.length(group.lastMs());
    out.length(group.lastSeq());
    out.length(group.entriesRead());
    out.length(group.pendingCount());
    for (boolean more = group.firstPending(0, 0); more; more = group.nextPending()) {
      id(group);
      out.int64(group.delivered());
      out.length(group.deliveries());
    }
    out.length(group.consumerCount());
    for (int i = 0; i < group.consumerCount(); i++) {
      consumer(group, group.consumerAt(i));
    }
    if (hasAll) {
      out.length(group.releasedCount());
      for (boolean more = group.firstPending(0, 0); more; more = group.nextPending()) {
        if (group.pendingConsumer() == 0) {
          id(group);
        }
      }
    }
  }

  private void consumer(ConsumerGroup group, int consumer) {
    out.string(
        group.consumerNameBytes(consumer),
        group.consumerNameOffset(consumer),
        group.consumerNameLength(consumer));
    out.int64(group.seen(consumer));
    out.int64(group.active(consumer));
    out.length(group.pendingOf(consumer));
    for (boolean more = group.firstPendingOf(consumer, 0, 0);
        more;
        more = group.nextPendingOfConsumer()) {
      id(group);
    }
  }

  private void id(ConsumerGroup group) {
    out.int64(Long.reverseBytes(group.pendingMs()));
    out.int64(Long.reverseBytes(group.pendingSeq()));
  }
}
