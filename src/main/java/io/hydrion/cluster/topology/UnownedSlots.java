package io.hydrion.cluster.topology;

import java.util.BitSet;

/**
 * The slots of which a primary may have keys although it does not own them. Immutable.
 *
 * @param incoming slots that it is receiving; only these can be handed over to it
 * @param stale slots that it has handed over, or given up receiving; it deletes their keys
 */
public record UnownedSlots(BitSet incoming, BitSet stale) {
  static final UnownedSlots NONE = new UnownedSlots(new BitSet(), new BitSet());

  UnownedSlots without(BitSet slots) {
    UnownedSlots next = new UnownedSlots((BitSet) incoming.clone(), (BitSet) stale.clone());
    next.incoming.andNot(slots);
    next.stale.andNot(slots);
    return next;
  }

  UnownedSlots withIncoming(BitSet slots) {
    UnownedSlots next = without(slots);
    next.incoming.or(slots);
    return next;
  }

  UnownedSlots withStale(BitSet slots) {
    UnownedSlots next = without(slots);
    next.stale.or(slots);
    return next;
  }
}
