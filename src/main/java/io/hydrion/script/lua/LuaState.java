package io.hydrion.script.lua;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The context in which programs run: global variables, metatables of types, and limits. One thread
 * uses a state at a time; only {@link #interrupt} may come from another.
 */
public final class LuaState {
  /*
   * Call depth is measured in JVM frames, based on how deeply a function's nodes nest. A frame
   * takes at most about 160 bytes, so a program uses at most 200 KB of the stack it started on;
   * deeper calls continue on another thread with its own stack. Calls are counted too, in the bits
   * above the frame count, because Lua 5.1 limits their number whether or not the functions are
   * compiled.
   */
  private static final int DEPTH_MAX = 1200;

  /**
   * The frame limit on a large stack: enough for Lua's maximum call depth, at 25 JVM frames per
   * simple interpreted function.
   */
  private static final int DEEP_MAX = 410_000;

  private static final long DEEP_STACK_BYTES = 96L << 20;
  /*
   * The stack of a coroutine or a deep call is charged to the program in steps. Its frame limit
   * starts low, and each time a call reaches it, more is charged and the limit is raised.
   */
  private static final int FRAMES_FIRST = 64;
  private static final int FRAMES_STEP_MAX = 16_384;

  /** The estimated average size of a JVM frame in bytes. */
  private static final int FRAME_BYTES = 64;

  /** The estimated size of a thread with an empty stack in bytes. */
  private static final int STRAND_BYTES = 4096;

  private static final long CALL = 1L << Integer.SIZE;
  private static final long CALLS_END = 16_385 * CALL;

  /**
   * The stack depth in JVM frames beyond which a Lua tail call runs only after its caller has
   * returned, so that the Java stack stops growing.
   */
  private static final int DEFERRING_DEPTH = 400;

  /** The maximum nesting depth of Java functions and coroutines. */
  static final int NESTED_MAX = 200;

  private static final int CLOSURE_BYTES = 48;
  private static final int UPVALUE_BYTES = 32;

  /** A vararg is referenced by the arguments of its call, and by the callee's copy of them. */
  private static final int VARARG_BYTES = 8;

  /** How many large stacks a program may use at once; each coroutine can need one. */
  private static final int DEEP_STRANDS_MAX = 20;

  /**
   * The coroutine thread that is running now, or null if it is the thread that called {@link #run}.
   */
  @Nullable CoroutineThread strand;

  public @Nullable Coroutine running;

  /**
   * Two packed counters: the JVM frames in use on this stack, plus {@link #CALL} times the Lua call
   * depth.
   */
  long depth;

  int depthLimit = DEPTH_MAX;
  int nested;

  private final MemoryAccount account;
  private final LuaTable globals;
  private @Nullable LuaTable stringMetatable;
  private volatile @Nullable Runnable interrupt;

  private @Nullable LuaFunction tailFunction;
  private @Nullable Object[] tailArguments = LuaFunction.NONE;

  /** The threads of coroutines that have started but not finished. */
  private final Set<CoroutineThread> suspended = new LinkedHashSet<>();

  /** All large-stack threads created for deep recursion, whether idle or in use. */
  private final List<CoroutineThread> deepStrands = new ArrayList<>();

  /** A state without any global variables, which shares a memory limit with others. */
  public LuaState(LuaMemory memory) {
    account = new MemoryAccount(memory);
    globals = newTable();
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
  public LuaFunction load(Prototype main) {
    return new LuaClosure(main, this, new Cell[0], globals);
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

  public @Nullable Object metamethod(@Nullable Object value, Metamethod event) {
    LuaTable metatable = metatable(value);
    return metatable == null ? null : metatable.metamethod(event);
  }

  // ---- memory

  public LuaTable newTable() {
    return new LuaTable(account, 0, 0);
  }

  /** A table with space for elements 1 to {@code elements} and for {@code fields} others. */
  public LuaTable newTable(int elements, int fields) {
    return new LuaTable(account, elements, fields);
  }

  /** Creates a string and charges it to the program. The bytes must not change any more. */
  public LuaString newString(byte[] bytes) {
    LuaString string = LuaString.of(bytes);
    return string.isShared() ? string : charged(string, bytes.length + 32L);
  }

  /** Creates a Lua string from a copy of the byte range [from, to). */
  public LuaString newString(byte[] bytes, int from, int to) {
    reserve(to - from);
    return newString(Arrays.copyOfRange(bytes, from, to));
  }

  /**
   * Checks that this many bytes may be allocated. Call it before any allocation that a program can
   * make large.
   *
   * @throws LuaError "not enough memory"
   */
  public void reserve(long bytes) {
    account.reserve(bytes);
  }

  /** Charges the size of a new object to the program for as long as it lives, and returns it. */
  public <T> T charged(T object, long bytes) {
    account.charge(object, bytes);
    return object;
  }

  /**
   * Returns the estimated bytes that this Lua state keeps between programs. Any thread may call
   * this.
   */
  public long retainedBytes() {
    return account.retained();
  }

  /** The estimated number of bytes that programs hold. Any thread may call this. */
  public long heldBytes() {
    return account.held();
  }

  /**
   * Resets the memory accounting. Called before a program that cannot reach any object created by
   * earlier programs.
   */
  public void forgetHeldBytes() {
    account.clear();
  }

  /** Attributes what the following programs allocate to an owner, such as a function library. */
  public void setOwner(Object owner) {
    account.setOwner(owner);
  }

  /**
   * Stops counting the memory of owners whose objects no program can reach any more, without
   * waiting for a garbage collection to find that out.
   */
  public void forgetOwners(Predicate<Object> isGone) {
    account.forget(isGone);
  }

  public LuaClosure newClosure(Prototype prototype, Cell[] upvalues, LuaTable environment) {
    LuaClosure closure = new LuaClosure(prototype, this, upvalues, environment);
    account.charge(closure, CLOSURE_BYTES + (long) UPVALUE_BYTES * upvalues.length);
    return closure;
  }

  /** Returns the arguments beyond the named parameters: the values of {@code ...}. */
  public @Nullable Object[] varargs(@Nullable Object[] args, int parameters) {
    if (args.length <= parameters) {
      return LuaFunction.NONE;
    }
    @Nullable Object[] values = Arrays.copyOfRange(args, parameters, args.length);
    account.charge(values, (long) VARARG_BYTES * values.length);
    return values;
  }

  /** The {@code arg} table of a vararg function. */
  public LuaTable argumentTable(@Nullable Object[] args) {
    LuaTable table = newTable(args.length, 1);
    for (int i = 0; i < args.length; i++) {
      table.put(i + 1, args[i]);
    }
    table.put(LuaString.of("n"), (double) args.length);
    return table;
  }

  // ---- interrupts

  /**
   * Makes the program's thread run an action soon, at the next call or end of a loop. An exception
   * from the action ends the program: {@code pcall} catches only {@link LuaError}. Any thread may
   * call this. If no program is running, the next one runs the action, so the action must check
   * which program it has interrupted.
   */
  public void interrupt(Runnable action) {
    interrupt = action;
  }

  /**
   * Runs the action of an interrupt if there is one. Java functions that may run long (searches,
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
   * Runs an action on the thread that called {@link #run}: functions that need its locks or its
   * thread-bound state go through this, since coroutines and deep calls run on other threads.
   */
  public @Nullable Object onProgramThread(Supplier<@Nullable Object> action) {
    CoroutineThread current = strand;
    return current == null ? action.get() : current.ask(() -> onProgramThread(action));
  }

  // ---- calls

  /**
   * Runs a program or one of its functions from the host. Any coroutines that it leaves suspended
   * are terminated.
   *
   * @return the results, encoded as in {@link LuaFunction}
   * @throws LuaError an error that the program did not catch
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
      tailFunction = null;
      tailArguments = LuaFunction.NONE;
      strand = null;
      running = null;
      depthLimit = DEPTH_MAX;
    }
  }

  /**
   * Calls any value, including one with a {@code __call} metamethod, from a Java function.
   *
   * @return the results, encoded as in {@link LuaFunction}
   */
  public @Nullable Object call(@Nullable Object function, @Nullable Object... args) {
    checkInterrupt();
    beginCallbacks();
    Object outcome;
    if (function instanceof LuaFunction f) {
      outcome = f.call(this, args);
    } else if (metamethod(function, Metamethod.CALL) instanceof LuaFunction f) {
      outcome = f.call(this, Values.prepend(function, args));
    } else {
      throw LuaError.of(LuaString.of("attempt to call a " + Values.type(function) + " value"), 0);
    }
    endCallbacks();
    return outcome;
  }

  /**
   * Signals that a Java function is about to call the program's functions directly, not through
   * {@link #call}; no coroutine can yield inside them. After an error, {@link #endCallbacks} is not
   * needed.
   */
  public void beginCallbacks() {
    if (nested >= NESTED_MAX) {
      throw new LuaError("C stack overflow");
    }
    nested++;
  }

  public void endCallbacks() {
    nested--;
  }

  /** Implements {@code pcall}: returns true and the results, or false and the handler's result. */
  public @Nullable Object[] protect(
      Supplier<@Nullable Object> body, UnaryOperator<@Nullable Object> handler) {
    long outerDepth = depth;
    int outerNested = nested;
    Object value;
    try {
      return Values.prepend(true, body.get());
    } catch (StackOverflowError e) {
      value = LuaString.of("stack overflow");
    } catch (LuaError e) {
      value = caught(e);
    }
    depth = outerDepth;
    nested = outerNested;
    checkInterrupt(); // check for a kill first, so that a killed program cannot handle the error
    try {
      return new Object[] {false, handler.apply(value)};
    } catch (LuaError e) {
      depth = outerDepth;
      nested = outerNested;
      checkInterrupt();
      return new Object[] {false, LuaString.of("error in error handling")};
    }
  }

  /**
   * Returns the value of an error that the program catches. Messages are built without the state,
   * so they are charged here, to a new string that lives only as long as the program keeps it.
   */
  public @Nullable Object caught(LuaError error) {
    try {
      Object value = error.value();
      return value instanceof LuaString s ? newString(s.bytes()) : value;
    } catch (LuaError outOfMemory) {
      return outOfMemory.value();
    }
  }

  /**
   * Adds a Lua call that needs this many JVM frames to the tracked stack depth. Returns false if
   * that would exceed the current stack's frame limit or Lua's call depth limit.
   */
  public boolean enter(int frames) {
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

  public void leave(int frames) {
    depth -= CALL + frames;
  }

  boolean isDeep() {
    return (int) depth > DEFERRING_DEPTH;
  }

  /**
   * Defers a tail call to {@link #finishTail}, which the caller of the running function invokes.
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

  // ---- coroutine threads

  private void abandonStrands() {
    suspended.forEach(CoroutineThread::abandon);
    suspended.clear();
    deepStrands.forEach(CoroutineThread::abandon);
    deepStrands.clear();
  }

  /**
   * Runs a call for which {@link #enter} has failed. It continues on the current stack if that can
   * grow, and otherwise on a thread with a large stack.
   */
  public @Nullable Object callDeeper(Supplier<@Nullable Object> call) {
    if (depthLimit == DEEP_MAX || depth + CALL >= CALLS_END) {
      throw new LuaError("stack overflow");
    }
    CoroutineThread current = strand;
    if (current != null && current.depthLimit < current.depthMax) {
      int step = Math.min(current.depthLimit, FRAMES_STEP_MAX);
      int more = Math.min(step, current.depthMax - current.depthLimit);
      account.chargeStack((long) FRAME_BYTES * more);
      current.depthLimit += more;
      depthLimit = current.depthLimit;
      return call.get();
    }
    return freeDeepStrand().start(call, depth & -CALL);
  }

  private CoroutineThread freeDeepStrand() {
    for (CoroutineThread deep : deepStrands) {
      if (deep.isDone()) {
        return deep;
      }
    }
    if (deepStrands.size() == DEEP_STRANDS_MAX) {
      throw LuaError.outOfMemory();
    }
    Thread.Builder thread =
        Thread.ofPlatform().daemon().name("lua-deep").stackSize(DEEP_STACK_BYTES);
    deepStrands.add(newStrand(thread, DEEP_MAX));
    return deepStrands.getLast();
  }

  /** Retries a call of a Lua function that did not fit on the current stack. */
  public @Nullable Object callDeeper(LuaClosure closure, @Nullable Object[] args) {
    return callDeeper(() -> closure.prototype.code.call(closure, args));
  }

  /** Creates the thread for a coroutine, and charges its memory to the program. */
  CoroutineThread newStrand() {
    CoroutineThread made = newStrand(Thread.ofVirtual().name("lua-coroutine"), DEPTH_MAX);
    suspended.add(made);
    return made;
  }

  private CoroutineThread newStrand(Thread.Builder thread, int depthMax) {
    account.chargeStack(strandBytes(FRAMES_FIRST));
    return new CoroutineThread(this, thread, FRAMES_FIRST, depthMax);
  }

  private static long strandBytes(int frames) {
    return STRAND_BYTES + (long) FRAME_BYTES * frames;
  }

  void endStrand(CoroutineThread ended) {
    account.releaseStack(strandBytes(ended.depthLimit));
    suspended.remove(ended);
    ended.abandon();
  }
}
