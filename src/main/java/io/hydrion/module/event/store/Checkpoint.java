package io.hydrion.module.event.store;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Base64;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * A subscriber's progress in a cluster. For each group of slots, it holds the event log position
 * before which all their events have been delivered. A slot in no group starts at 0. The sets must
 * not be modified.
 */
record Checkpoint(Map<Mark, BitSet> groups) {
  /*
   * A checkpoint's text form is URL-safe Base64 of a format byte followed by the groups. Each group
   * is a Mark, the number of its slot ranges (u16), and the start and end of each range (u16).
   */
  static final Checkpoint START = new Checkpoint(Map.of());

  private static final byte FORMAT = 1;
  static final int SLOTS = 16384;

  private static final int GROUPS_MAX = 1024;

  /** The maximum length of a checkpoint's text, enough for GROUPS_MAX groups with any slots. */
  private static final int TEXT_MAX = 200_000;

  /**
   * A position in one node's event log.
   *
   * @param fingerprints hashes of the records 1, 16, 256 and so on positions earlier, which
   *     identify that log
   */
  record Mark(long position, List<Long> fingerprints) {
    static final int FINGERPRINTS = 6;
    static final int BYTES = (1 + FINGERPRINTS) * Long.BYTES;

    /**
     * Returns the position of the record that a checkpoint's fingerprint number {@code index}
     * hashes: 16^index before {@code position}. It may be negative.
     */
    static long witness(long position, int index) {
      return position - (1L << (4 * index));
    }

    void put(ByteBuffer out) {
      out.putLong(position);
      fingerprints.forEach(out::putLong);
    }

    static Mark read(ByteBuffer in) {
      long position = in.getLong();
      List<Long> fingerprints = new ArrayList<>();
      while (fingerprints.size() < FINGERPRINTS) {
        fingerprints.add(in.getLong());
      }
      return new Mark(position, fingerprints);
    }
  }

  /** Returns a copy of this checkpoint with the given slots moved to a new event log position. */
  Checkpoint with(BitSet slots, Mark mark) {
    Map<Mark, BitSet> changed = new LinkedHashMap<>();
    groups.forEach(
        (old, group) -> {
          BitSet rest = (BitSet) group.clone();
          rest.andNot(slots);
          changed.put(old, rest);
        });
    changed.computeIfAbsent(mark, any -> new BitSet()).or(slots);
    changed.values().removeIf(BitSet::isEmpty);
    return new Checkpoint(changed);
  }

  String text() {
    ByteBuffer out =
        ByteBuffer.allocate(
            1
                + groups.size() * (Mark.BYTES + Short.BYTES)
                + groups.values().stream()
                    .mapToInt(slots -> 2 * Short.BYTES * ranges(slots))
                    .sum());
    out.put(FORMAT);
    groups.forEach(
        (mark, slots) -> {
          mark.put(out);
          out.putShort((short) ranges(slots));
          for (int from = slots.nextSetBit(0); from >= 0; ) {
            int to = slots.nextClearBit(from);
            out.putShort((short) from).putShort((short) to);
            from = slots.nextSetBit(to);
          }
        });
    return Base64.getUrlEncoder().withoutPadding().encodeToString(out.array());
  }

  private static int ranges(BitSet slots) {
    int count = 0;
    for (int at = slots.nextSetBit(0); at >= 0; at = slots.nextSetBit(slots.nextClearBit(at))) {
      count++;
    }
    return count;
  }

  /**
   * Parses a checkpoint from its {@link #text} form, or "0" for the beginning.
   *
   * @throws IllegalArgumentException if the text is neither
   */
  static Checkpoint parse(String text) {
    if (text.equals("0")) {
      return START;
    }
    try {
      require(text.length() <= TEXT_MAX);
      ByteBuffer in = ByteBuffer.wrap(Base64.getUrlDecoder().decode(text));
      require(in.get() == FORMAT);
      Map<Mark, BitSet> groups = new LinkedHashMap<>();
      BitSet all = new BitSet();
      while (in.hasRemaining()) {
        require(groups.size() < GROUPS_MAX);
        Mark mark = Mark.read(in);
        BitSet slots = new BitSet();
        for (int ranges = in.getShort(); ranges > 0; ranges--) {
          int from = in.getShort();
          int to = in.getShort();
          require(0 <= from && from < to && to <= SLOTS);
          slots.set(from, to);
        }
        require(mark.position >= 0 && !all.intersects(slots) && groups.put(mark, slots) == null);
        all.or(slots);
      }
      return new Checkpoint(groups);
    } catch (BufferUnderflowException | IllegalArgumentException e) {
      throw new IllegalArgumentException("not a checkpoint of a cluster", e);
    }
  }

  private static void require(boolean holds) {
    if (!holds) {
      throw new IllegalArgumentException();
    }
  }
}
