package io.hydrion.script.lua;

/** A control-flow signal that a statement or call returns instead of function results. */
public enum Signal {
  /** The statement ended as usual: the next one follows. */
  DONE,

  /** A {@code break} leaves the loop around it. */
  BREAK,

  /** A tail call is left to the caller, see {@link LuaState#finishTail}. */
  TAIL
}
