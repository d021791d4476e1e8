package io.hydrion.cluster;

import java.util.BitSet;

/**
 * The slots of which a primary may have keys although it does not own them. Immutable.
 *
 * @param incoming slots that it is receiving; only these can be handed over to it
 * @param stale slots that it has handed over, or given up receiving; it deletes their keys
 */
public record Copies(BitSet incoming, BitSet stale) {
  static final Copies NONE = new Copies(new BitSet(), new BitSet());

  Copies without(BitSet slots) {
    Copies next = new Copies((BitSet) incoming.clone(), (BitSet) stale.clone());
    next.incoming.andNot(slots);
    next.stale.andNot(slots);
    return next;
  }

  Copies withIncoming(BitSet slots) {
    Copies next = without(slots);
    next.incoming.or(slots);
    return next;
  }

  Copies withStale(BitSet slots) {
    Copies next = without(slots);
    next.stale.or(slots);
    return next;
  }
}
