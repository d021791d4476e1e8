package io.hydrion.simulation;

import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntPredicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Records the writes of a simulation run and the durability guaranteed for each. Every write sets a
 * unique key that contains its number, so its copies can be found in memory and in files of any
 * format. A set of writes is a bit set of these numbers.
 */
final class History {
  private static final int TAGS = 8;
  private static final Pattern KEY = Pattern.compile("\\}write(\\d+);");

  /** The hash slots to which the simulated clients write. */
  static final List<Integer> SLOTS =
      IntStream.range(0, TAGS)
          .mapToObj(number -> Bytes.of(key(number)))
          .map(key -> Slots.of(key, 0, key.length))
          .toList();

  /**
   * The node that acknowledged a write, and that node's topology epoch when it received the write.
   */
  record Owner(SimulatedNode node, long epoch) {}

  /** The acknowledged writes, without those whose last copy a fault has destroyed. */
  final BitSet kept = new BitSet();

  /**
   * The acknowledged writes that the cluster must still serve. Other surviving writes may be only
   * in a quarantine file.
   */
  final BitSet promised = new BitSet();

  /** The acknowledged writes that have never been found missing on the owner of their slot. */
  final BitSet unlost = new BitSet();

  /** The acknowledged writes whose loss has been accepted or announced. */
  final BitSet givenUp = new BitSet();

  private final Map<Integer, Long> sentNanos = new HashMap<>();
  private final Map<Integer, Long> acknowledgedNanos = new HashMap<>();
  private final Map<Integer, Owner> owners = new HashMap<>();
  private int count;

  /** Allocates the number of a new write to the given slot, and records when it was sent. */
  int next(int slot, long nowNanos) {
    int write = TAGS * count++ + SLOTS.indexOf(slot);
    sentNanos.put(write, nowNanos);
    return write;
  }

  long sentNanos(int write) {
    return sentNanos.get(write);
  }

  long acknowledgedNanos(int write) {
    return acknowledgedNanos.get(write);
  }

  /** Records that an operator has accepted the loss of writes, or the cluster has announced it. */
  void giveUp(BitSet writes) {
    givenUp.or(writes);
    promised.andNot(givenUp);
  }

  static String describe(BitSet writes) {
    return "%d, from %d to %d, in slots %s"
        .formatted(
            writes.cardinality(),
            writes.nextSetBit(0),
            writes.length() - 1,
            writes.stream().map(History::slot).distinct().boxed().toList());
  }

  static String key(int write) {
    return "{" + write % TAGS + "}write" + write + ";";
  }

  static int slot(int write) {
    return SLOTS.get(write % TAGS);
  }

  /** Searches a text for the keys of writes, and adds their numbers to {@code found}. */
  static void find(String text, BitSet found) {
    for (Matcher keys = KEY.matcher(text); keys.find(); ) {
      found.set(Integer.parseInt(keys.group(1)));
    }
  }

  /** Returns the subset of the writes that belong to the given slots. */
  static BitSet within(BitSet writes, IntPredicate slots) {
    BitSet found = new BitSet();
    List<Integer> wanted = SLOTS.stream().filter(slots::test).toList();
    writes.stream().filter(write -> wanted.contains(slot(write))).forEach(found::set);
    return found;
  }

  static BitSet without(BitSet writes, BitSet others) {
    BitSet rest = (BitSet) writes.clone();
    rest.andNot(others);
    return rest;
  }

  /** The newest owner that has acknowledged a write to a slot. */
  @Nullable Owner owner(int slot) {
    return owners.get(slot);
  }

  void acknowledge(int write, Owner by, boolean isPromised, long nowNanos) {
    acknowledgedNanos.put(write, nowNanos);
    unlost.set(write);
    owners.merge(slot(write), by, (one, other) -> one.epoch > other.epoch ? one : other);
    kept.set(write);
    promised.set(write, isPromised);
  }
}
