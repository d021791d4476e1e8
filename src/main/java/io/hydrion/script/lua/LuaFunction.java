package io.hydrion.script.lua;

import org.jspecify.annotations.Nullable;

/**
 * A function, written in Lua or in Java.
 *
 * <p><b>Results</b> are returned in one object: a single result as itself (nil as {@code null}),
 * none or several as an {@code Object[]}, which is not a Lua value. {@link #first} and {@link #all}
 * read such an outcome.
 *
 * <p><b>A Java function</b> extends this class and implements {@link #call(LuaState, Object[])},
 * the general form; it may keep neither the array nor the state. {@link LuaArguments} reads the
 * arguments and raises Lua's own errors. Where speed counts it also overrides a form of fixed arity
 * for the types it expects and leaves all else, errors too, to {@code super}:
 *
 * <pre>{@code
 * public Object call(LuaState state, Object a) {
 *   return a instanceof LuaString s ? (double) s.length() : super.call(state, a);
 * }
 * }</pre>
 */
public abstract class LuaFunction {
  /** No arguments, or no results. */
  public static final @Nullable Object[] NONE = {};

  /** A Java function as a lambda or a method reference, see {@link #of}. */
  @FunctionalInterface
  public interface Body {
    @Nullable Object call(LuaState state, @Nullable Object[] args);
  }

  /** Creates a Lua function that implements only the variable-arity call. */
  public static LuaFunction of(Body body) {
    return new LuaFunction() {
      @Override
      public @Nullable Object call(LuaState state, @Nullable Object[] args) {
        state.checkInterrupt(); // a program without loops may still make many slow calls
        return body.call(state, args);
      }
    };
  }

  /**
   * Calls the function.
   *
   * @return a single result, or an {@code Object[]} of any number of them
   * @throws LuaError an error that the program may catch
   */
  public abstract @Nullable Object call(LuaState state, @Nullable Object[] args);

  public @Nullable Object call(LuaState state) {
    return call(state, NONE);
  }

  public @Nullable Object call(LuaState state, @Nullable Object a) {
    return call(state, new Object[] {a});
  }

  public @Nullable Object call(LuaState state, @Nullable Object a, @Nullable Object b) {
    return call(state, new Object[] {a, b});
  }

  public @Nullable Object call(
      LuaState state, @Nullable Object a, @Nullable Object b, @Nullable Object c) {
    return call(state, new Object[] {a, b, c});
  }

  /** Returns the first value of a call's results, or nil if there is none. */
  public static @Nullable Object first(@Nullable Object outcome) {
    if (outcome instanceof Object[] results) {
      return results.length == 0 ? null : results[0];
    }
    return outcome;
  }

  /** Returns all values of a call's results as an array. */
  public static @Nullable Object[] all(@Nullable Object outcome) {
    return outcome instanceof Object[] results ? results : new Object[] {outcome};
  }
}
