package io.hydrion.lua;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The context in which programs run: global variables, metatables of types, and limits. One thread
 * uses a state at a time; only {@link #interrupt} may come from another.
 */
public final class LuaState {
  /*
   * The depth of calls is counted in frames of the JVM as the nodes of a function nest. A frame takes
   * at most some 160 bytes, so that a program takes at most 200 KB of the stack it was started on;
   * what nests deeper goes on in a strand with a stack of its own. Calls are counted too, above the
   * frames: Lua 5.1 ends a program by their number, whether its functions are compiled or not.
   */
  private static final int DEPTH_MAX = 1200;
  private static final int DEEP_MAX = 260_000;
  private static final long DEEP_STACK_BYTES = 96L << 20;
  private static final long CALL = 1L << Integer.SIZE;
  private static final long CALLS_END = 16_385 * CALL;

  /** From this depth on tail calls wait until their caller has returned. */
  private static final int DEFERRING_DEPTH = 400;

  /** How many functions in Java and coroutines may be nested in one another. */
  static final int NESTED_MAX = 200;

  private static final int CLOSURE_BYTES = 48;
  private static final int UPVALUE_BYTES = 32;

  /** How many large stacks a program may use at once; each coroutine can need one. */
  private static final int DEEP_STRANDS_MAX = 32;

  /** The strand that runs now, null on the thread that called {@link #run}. */
  @Nullable Strand strand;

  @Nullable Coroutine running;

  /** How many frames are in use on this stack, and {@link #CALL} times how many calls there are. */
  long depth;

  int depthLimit = DEPTH_MAX;
  int nested;

  private final MemoryAccount account;
  private final LuaTable globals;
  private @Nullable LuaTable stringMetatable;
  private volatile @Nullable Runnable interrupt;

  private @Nullable LuaFunction tailFunction;
  private @Nullable Object[] tailArguments = LuaFunction.NONE;

  /** Strands that wait in a coroutine. */
  private final Set<Strand> suspended = new LinkedHashSet<>();

  /** All strands with a large stack, free or not. */
  private final List<Strand> deepStrands = new ArrayList<>();

  /**
   * A state with the functions of the base library and {@code coroutine}; the host adds others.
   *
   * @param memoryLimit how many bytes a program may hold before it fails with "not enough memory"
   */
  public LuaState(long memoryLimit) {
    account = new MemoryAccount(memoryLimit);
    globals = newTable();
    BaseLibrary.install(this);
    CoroutineLibrary.install(this);
  }

  public LuaTable globals() {
    return globals;
  }

  /** The metatable of all strings, whose {@code __index} makes {@code s:upper()} work. */
  public @Nullable LuaTable stringMetatable() {
    return stringMetatable;
  }

  public void setStringMetatable(@Nullable LuaTable metatable) {
    stringMetatable = metatable;
  }

  /** The main function of a program, with this state's globals. */
  public LuaFunction load(Chunk chunk) {
    return new LuaClosure(chunk.prototype, this, new Cell[0], globals);
  }

  /** The metatable of any value. */
  public @Nullable LuaTable metatable(@Nullable Object value) {
    if (value instanceof LuaTable t) {
      return t.metatable();
    } else if (value instanceof LuaString) {
      return stringMetatable;
    }
    return value instanceof LuaUserdata u ? u.metatable : null;
  }

  @Nullable Object metamethod(@Nullable Object value, Metamethod event) {
    LuaTable metatable = metatable(value);
    return metatable == null ? null : metatable.metamethod(event);
  }

  // ---- memory

  public LuaTable newTable() {
    return new LuaTable(account, 0, 0);
  }

  /** A table with room for elements 1 to {@code elements} and for {@code fields} others. */
  public LuaTable newTable(int elements, int fields) {
    return new LuaTable(account, elements, fields);
  }

  /** A string that the program made, on its account. The bytes must not change any more. */
  public LuaString newString(byte[] bytes) {
    return charged(LuaString.of(bytes), bytes.length + 32L);
  }

  /**
   * Asks whether so many bytes may be allocated: call it before you allocate what a program can
   * make large.
   *
   * @throws LuaError "not enough memory"
   */
  public void reserve(long bytes) {
    account.reserve(bytes);
  }

  /** Counts an object that the program has made and that takes this many bytes; returns it. */
  <T> T charged(T object, long bytes) {
    account.charge(object, bytes);
    return object;
  }

  /** How many bytes programs hold, by estimate; any thread may ask. */
  public long heldBytes() {
    return account.held();
  }

  /** Called before a program that cannot reach anything that earlier ones have made. */
  public void forgetHeldBytes() {
    account.clear();
  }

  LuaClosure newClosure(Prototype prototype, Cell[] upvalues, LuaTable environment) {
    LuaClosure closure = new LuaClosure(prototype, this, upvalues, environment);
    account.charge(closure, CLOSURE_BYTES + (long) UPVALUE_BYTES * upvalues.length);
    return closure;
  }

  /** The table {@code arg} of a function that takes any arguments. */
  LuaTable argumentTable(@Nullable Object[] args) {
    LuaTable table = newTable(args.length, 1);
    for (int i = 0; i < args.length; i++) {
      table.put(i + 1, args[i]);
    }
    table.put(LuaString.of("n"), (double) args.length);
    return table;
  }

  // ---- interrupts

  /**
   * Has the program's thread run an action soon, at the next call or end of a loop. What it throws
   * ends the program: {@code pcall} catches nothing but {@link LuaError}. Any thread may call this.
   * If no program runs the next one takes it, so the action must see for itself whom it meets.
   */
  public void interrupt(Runnable action) {
    interrupt = action;
  }

  /**
   * Runs the action of an interrupt if there is one. Functions in Java that may run long (searches,
   * sorts, conversions) call it in their loops.
   */
  public void checkInterrupt() {
    if (interrupt != null) {
      takeInterrupt();
    }
  }

  private void takeInterrupt() {
    Runnable action = interrupt;
    interrupt = null;
    if (action != null) {
      onProgramThread(
          () -> {
            action.run();
            return null;
          });
    }
  }

  /**
   * Does something on the thread that called {@link #run}: functions that need its locks or its
   * thread-bound state go through this, since coroutines and deep calls run on other threads.
   */
  public @Nullable Object onProgramThread(Supplier<@Nullable Object> action) {
    Strand current = strand;
    return current == null ? action.get() : current.ask(() -> onProgramThread(action));
  }

  // ---- calls

  /**
   * Runs a program or a function of it from outside. Coroutines that it leaves suspended end.
   *
   * @return an outcome, see {@link LuaFunction}
   * @throws LuaError what the program did not catch
   */
  public @Nullable Object run(LuaFunction function, @Nullable Object... args) {
    depth = 0;
    nested = 0;
    try {
      return function.call(this, args);
    } catch (StackOverflowError e) {
      throw LuaError.of(LuaString.of("stack overflow"), 0);
    } catch (LuaError e) {
      e.settle();
      throw e;
    } finally {
      if (!suspended.isEmpty() || !deepStrands.isEmpty()) {
        abandonStrands();
      }
      account.endRun();
      strand = null;
      running = null;
      depthLimit = DEPTH_MAX;
    }
  }

  /**
   * Calls any value, also one with a {@code __call} metamethod, from a function in Java.
   *
   * @return an outcome, see {@link LuaFunction}
   */
  public @Nullable Object call(@Nullable Object function, @Nullable Object... args) {
    checkInterrupt();
    beginCallbacks();
    Object outcome;
    if (function instanceof LuaFunction f) {
      outcome = f.call(this, args);
    } else if (metamethod(function, Metamethod.CALL) instanceof LuaFunction f) {
      outcome = f.call(this, BaseLibrary.prepend(function, args));
    } else {
      throw LuaError.of(LuaString.of("attempt to call a " + Values.type(function) + " value"), 0);
    }
    endCallbacks();
    return outcome;
  }

  /**
   * A function in Java is about to call functions of the program by itself, not through {@link
   * #call}; in these no coroutine can yield. After an error, {@link #endCallbacks} is not needed.
   */
  void beginCallbacks() {
    if (nested >= NESTED_MAX) {
      throw new LuaError("C stack overflow");
    }
    nested++;
  }

  void endCallbacks() {
    nested--;
  }

  /**
   * Does what {@code pcall} does: true and the results, or false and what a handler makes of it.
   */
  @Nullable Object[] protect(
      Supplier<@Nullable Object> body, UnaryOperator<@Nullable Object> handler) {
    long outerDepth = depth;
    int outerNested = nested;
    Object value;
    try {
      return BaseLibrary.prepend(true, body.get());
    } catch (StackOverflowError e) {
      value = LuaString.of("stack overflow");
    } catch (LuaError e) {
      value = e.value();
    }
    depth = outerDepth;
    nested = outerNested;
    checkInterrupt(); // a program that is being killed does not get to see the error
    try {
      return new Object[] {false, handler.apply(value)};
    } catch (LuaError e) {
      depth = outerDepth;
      nested = outerNested;
      return new Object[] {false, LuaString.of("error in error handling")};
    }
  }

  /** Begins a call that takes so many frames; false where they do not fit on this stack. */
  boolean enter(int frames) {
    if (interrupt != null) {
      takeInterrupt();
    }
    long next = depth + CALL + frames;
    if ((int) next > depthLimit || next >= CALLS_END) {
      return false;
    }
    depth = next;
    return true;
  }

  void leave(int frames) {
    depth -= CALL + frames;
  }

  boolean isDeep() {
    return (int) depth > DEFERRING_DEPTH;
  }

  /**
   * Leaves a tail call to {@link #finishTail}, which the caller of the running function reaches.
   */
  Object deferTail(LuaFunction function, @Nullable Object... args) {
    tailFunction = function;
    tailArguments = args;
    return Signal.TAIL;
  }

  @Nullable Object finishTail() {
    Object outcome;
    do {
      LuaClosure closure = (LuaClosure) tailFunction;
      assert closure != null;
      outcome = closure.prototype.code.call(closure, tailArguments);
    } while (outcome == Signal.TAIL);
    return outcome;
  }

  // ---- strands

  private void abandonStrands() {
    suspended.forEach(Strand::abandon);
    suspended.clear();
    deepStrands.forEach(Strand::abandon);
    deepStrands.clear();
  }

  /** Goes on in a strand with a large stack. */
  @Nullable Object callDeeper(Supplier<@Nullable Object> call) {
    if (depthLimit == DEEP_MAX) {
      throw new LuaError("stack overflow");
    }
    return freeDeepStrand().start(call, depth & -CALL);
  }

  private Strand freeDeepStrand() {
    for (Strand deep : deepStrands) {
      if (deep.isDone()) {
        return deep;
      }
    }
    if (deepStrands.size() == DEEP_STRANDS_MAX) {
      throw LuaError.outOfMemory();
    }
    Thread.Builder thread =
        Thread.ofPlatform().daemon().name("lua-deep").stackSize(DEEP_STACK_BYTES);
    deepStrands.add(new Strand(this, thread, DEEP_MAX));
    return deepStrands.getLast();
  }

  /** Calls a function again, in a strand with a large stack. */
  @Nullable Object callDeeper(LuaClosure closure, @Nullable Object[] args) {
    return callDeeper(() -> closure.prototype.code.call(closure, args));
  }

  /** A strand for a coroutine, on the program's account. */
  Strand newStrand(Coroutine coroutine, int bytes) {
    account.charge(coroutine, bytes);
    account.checkHeld((suspended.size() + 1L) * bytes);
    Strand made = new Strand(this, Thread.ofVirtual().name("lua-coroutine"), DEPTH_MAX);
    suspended.add(made);
    return made;
  }

  void endStrand(Strand ended) {
    suspended.remove(ended);
    ended.abandon();
  }
}
