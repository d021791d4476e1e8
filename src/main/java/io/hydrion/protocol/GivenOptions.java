package io.hydrion.protocol;

import io.hydrion.util.Bytes;
import java.util.HashSet;
import java.util.Set;

/**
 * Refuses a repeated option while one call is parsed. Every command that Redis does not have uses
 * this, because letting the last value win would silently ignore the others. Not thread-safe.
 */
public final class GivenOptions {
  /** No option has a longer name, so a parser need not copy more of an argument. */
  public static final int NAME_MAX = 32;

  private final Set<String> names = new HashSet<>();

  /**
   * Notes that the call has an option.
   *
   * @param name the option in any case, or one name for options that exclude each other
   * @throws CommandError if the call had it before
   */
  public void add(String name) {
    if (!names.add(Bytes.upper(name))) {
      throw new CommandError("ERR " + Bytes.upper(name) + " option can only be specified once");
    }
  }

  /** Allows an option again, for a part of the call that has options of its own. */
  public void forget(String name) {
    names.remove(Bytes.upper(name));
  }
}
