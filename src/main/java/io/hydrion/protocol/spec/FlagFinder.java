package io.hydrion.protocol.spec;

/** Determines the flags of a call when they depend on its arguments, as for scripts. */
@FunctionalInterface
public interface FlagFinder {
  /** The {@link CommandFlags} of the call. */
  int flags(Arguments arguments);
}
