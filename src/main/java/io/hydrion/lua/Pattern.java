package io.hydrion.lua;

import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * A pattern of Lua 5.1, cut into items once so that matching never looks at its text again. A
 * mistake in the text is an item too: Lua reports it when matching gets there, and not before.
 *
 * @param anchored whether a match may begin at the start of the search only
 * @param items the last one is a match or a mistake
 * @param first the item that takes the first byte of every match: a search may pass over all places
 *     where it takes none; null if a match can begin in another way
 * @param captures how many captures there can be at most
 */
record Pattern(boolean anchored, Item[] items, @Nullable Item first, int captures) {
  /** What an item does. */
  enum Kind {
    /** One byte of the item's set. */
    ONE,
    /** One byte of the set, or none. */
    OPTIONAL,
    /** As many as there are, from none on. */
    MANY,
    /** As few as will do, from none on. */
    FEW,
    OPEN_CAPTURE,
    POSITION_CAPTURE,
    CLOSE_CAPTURE,
    /** What the capture has matched, once more; the argument is its index. */
    SAME_AS_CAPTURE,
    /** {@code %b}: the argument holds the opening byte, and the closing one above it. */
    BALANCED,
    /** {@code %f}: behind a byte that is not in the set, before one that is. */
    FRONTIER,
    END_OF_TEXT,
    /** The pattern is through: a match. */
    MATCH,
    MISTAKE
  }

  /**
   * One step of a pattern.
   *
   * @param literal the only byte that the item takes, or -1 if {@code set} tells
   * @param set for each byte whether the item takes it; empty where it takes none
   * @param argument see {@link Kind}
   * @param mistake the message of an error, for a mistake; else empty
   */
  record Item(Kind kind, int literal, boolean[] set, int argument, String mistake) {
    boolean takes(byte b) {
      return literal >= 0 ? literal == (b & 0xff) : set[b & 0xff];
    }
  }

  /** What a byte of a pattern may take, at most: a set of 256 flags needs three of them. */
  private static final int ITEM_BYTES = 110;

  private static final int CACHE_SIZE = 256;

  /** The longest pattern that is kept, which bounds what the cache holds to a few megabytes. */
  private static final int CACHED_LENGTH_MAX = 100;

  /** Patterns used lately, by a part of their hash. Shared by all threads. */
  private static final AtomicReferenceArray<Cached> CACHE = new AtomicReferenceArray<>(CACHE_SIZE);

  private record Cached(LuaString text, Pattern pattern) {}

  /** The pattern that a text spells for all functions but gmatch. */
  static Pattern of(LuaState state, LuaString text) {
    if (text.length() > CACHED_LENGTH_MAX) {
      return parse(state, text, true);
    }
    int slot = text.hashCode() & CACHE_SIZE - 1;
    Cached cached = CACHE.get(slot);
    if (cached == null || !cached.text.equals(text)) {
      cached = new Cached(text, parse(state, text, true));
      CACHE.set(slot, cached);
    }
    return cached.pattern;
  }

  /**
   * Cuts a text into items.
   *
   * @param anchors whether {@code ^} at the start is an anchor; for gmatch it is a byte like others
   */
  static Pattern parse(LuaState state, LuaString text, boolean anchors) {
    state.reserve((long) text.length() * ITEM_BYTES);
    return new PatternParser(text.bytes(), anchors).parse();
  }

  /** How much memory this pattern takes, roughly. */
  long bytes() {
    return (long) items.length * ITEM_BYTES;
  }

  /** Whether a text has a byte that means more than itself, in front of its first zero byte. */
  static boolean isPattern(byte[] text) {
    for (byte b : text) {
      switch (b) {
        case '^', '$', '*', '+', '?', '.', '(', '[', '%', '-' -> {
          return true;
        }
        case 0 -> {
          return false;
        }
        default -> {}
      }
    }
    return false;
  }
}
