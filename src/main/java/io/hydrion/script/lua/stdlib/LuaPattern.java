package io.hydrion.script.lua.stdlib;

import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * A Lua 5.1 pattern, parsed into items once so that matching never rereads its text. A syntax error
 * also becomes an item, because Lua reports it only when matching reaches it.
 *
 * @param anchored whether a match may begin at the start of the search only
 * @param items the last one is a match or an error
 * @param first the item that consumes the first byte of every match: a search may skip all
 *     positions where it does not match; null if a match can begin in another way
 * @param captures how many captures there can be at most
 */
record LuaPattern(boolean anchored, Item[] items, @Nullable Item first, int captures) {
  /** The kinds of items in a Lua pattern. */
  enum Kind {
    /** Matches exactly one byte of a character class. */
    ONE,
    /** Matches zero or one byte of a character class ({@code ?}). */
    OPTIONAL,
    /** Matches zero or more bytes of a character class, greedily ({@code *}). */
    MANY,
    /** Matches zero or more bytes of a character class, lazily ({@code -}). */
    FEW,
    OPEN_CAPTURE,
    POSITION_CAPTURE,
    CLOSE_CAPTURE,
    /** A back-reference; the argument is the index of the capture. */
    SAME_AS_CAPTURE,
    /**
     * Lua's balanced match {@code %b}. The item's argument holds the opening byte in its low bits
     * and the closing byte above them.
     */
    BALANCED,
    /**
     * Lua's frontier pattern {@code %f}: matches between a byte outside the character class and a
     * byte inside it.
     */
    FRONTIER,
    END_OF_TEXT,
    /** The end of the pattern: the match succeeds. */
    MATCH,
    MISTAKE
  }

  /**
   * One step of a pattern.
   *
   * @param literal the only byte that the item matches, or -1 to use {@code set}
   * @param set for each byte whether the item matches it; empty if it matches no bytes
   * @param argument see {@link Kind}
   * @param error the message of an error item; else empty
   */
  record Item(Kind kind, int literal, boolean[] set, int argument, String error) {
    boolean takes(byte b) {
      return literal >= 0 ? literal == (b & 0xff) : set[b & 0xff];
    }
  }

  /** The maximum memory per pattern byte: three pattern bytes can produce a set of 256 flags. */
  private static final int ITEM_BYTES = 110;

  private static final int CACHE_SIZE = 256;

  /** The longest pattern that is kept, which bounds what the cache holds to a few megabytes. */
  private static final int CACHED_LENGTH_MAX = 100;

  /** Recently used patterns, indexed by part of their hash. Shared by all threads. */
  private static final AtomicReferenceArray<Cached> CACHE = new AtomicReferenceArray<>(CACHE_SIZE);

  private record Cached(LuaString text, LuaPattern pattern) {}

  /** Returns the parsed pattern for any function except gmatch. */
  static LuaPattern of(LuaState state, LuaString text) {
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
   * Parses a pattern into items.
   *
   * @param anchors whether {@code ^} at the start is an anchor; for gmatch it is an ordinary byte
   */
  static LuaPattern parse(LuaState state, LuaString text, boolean anchors) {
    state.reserve((long) text.length() * ITEM_BYTES);
    return new PatternParser(text.bytes(), anchors).parse();
  }

  /** How much memory this pattern takes, roughly. */
  long bytes() {
    return (long) items.length * ITEM_BYTES;
  }

  /** Whether a string contains a special character before its first zero byte. */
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
