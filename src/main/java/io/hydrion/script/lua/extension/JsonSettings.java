package io.hydrion.script.lua.extension;

import io.hydrion.script.lua.LuaString;
import org.jspecify.annotations.Nullable;

/**
 * The options and decoder caches of one {@code cjson} table. They belong to the library rather than
 * to a program, so one program's settings are visible to the next, even on another thread.
 */
final class JsonSettings {
  /** How to handle the numbers that JSON cannot represent: infinities and NaN. */
  enum InvalidNumbers {
    REFUSED,
    WRITTEN,
    NULL
  }

  volatile boolean sparseAsObject;

  /** The maximum ratio of an array's length to its element count; 0 for no limit. */
  volatile int sparseRatio = 2;

  /** Arrays up to this length never count as sparse. */
  volatile int sparseSafe = 10;

  volatile int encodeDepth = 1_000;
  volatile int decodeDepth = 1_000;
  volatile int precision = 14;
  volatile boolean keepsBuffer = true;
  volatile InvalidNumbers encodeInvalid = InvalidNumbers.REFUSED;
  volatile boolean decodeInvalid = true;

  // ---- decoder caches: races are harmless, since the entries are immutable

  /** Recently read short strings, indexed by part of their hash. */
  final @Nullable LuaString[] latest = new LuaString[256];

  /**
   * A cache of the field name lists of recently decoded JSON objects, indexed by part of their
   * hash.
   */
  final @Nullable ObjectShape[] shapes = new ObjectShape[64];
}
