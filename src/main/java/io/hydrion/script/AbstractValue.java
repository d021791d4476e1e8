package io.hydrion.script;

import org.jspecify.annotations.Nullable;

/** What {@link ScriptAnalysis} knows about the value of an expression. */
sealed interface AbstractValue {
  /** Categories of Lua values that the script analysis tracks without further details. */
  enum Kind implements AbstractValue {
    ANY,

    /**
     * A number, a boolean or a script argument, but never a string that the script has built by
     * concatenation.
     */
    PLAIN,
    /** A newly created Lua table to which the script has no other reference yet. */
    NEW_TABLE,
    /** A Lua value that is known to be the length of a string or table. */
    LENGTH,
    /** The length of KEYS or ARGV. */
    ARGUMENT_COUNT,
    /** The iterator that {@code string.gmatch} returns. */
    MATCHES,
    /** The global KEYS. */
    KEYS,
    /** The global ARGV. */
    ARGV,
    /** An element of KEYS, or nil. */
    KEY,
    /** Multiple Lua values that are all elements of the script's KEYS table. */
    SEVERAL_KEYS,
    /** The function {@code redis.call} or {@code redis.pcall}. */
    COMMAND_CALL
  }

  /** A nil, boolean, number or string literal. */
  record Literal(@Nullable Object value) implements AbstractValue {}

  /** A Lua library table, such as {@code string} or {@code redis}. */
  record Library(String name) implements AbstractValue {}

  /** A library function such as {@code string.sub}, or a global one such as {@code type}. */
  record LibraryFunction(String name) implements AbstractValue {}

  /** A function that the script defines. */
  record Defined(FunctionCost cost) implements AbstractValue {}
}
