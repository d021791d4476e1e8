package io.hydrion.protocol.spec;

import io.hydrion.util.ByteRanges;

/** The arguments of a call, starting with the command's name. */
public interface Arguments extends ByteRanges {
  /** The number of arguments, including the command's name. */
  int argc();

  /** Whether an argument is this lower-case word, ignoring case. */
  boolean is(int i, String word);

  /** Whether an argument is a signed 64-bit integer in canonical decimal form. */
  boolean isLong(int i);

  /** The value of an argument for which {@link #isLong} holds. */
  long longAt(int i);

  /** Whether an argument is a secret, which no log may show. */
  boolean isRedacted(int i);
}
