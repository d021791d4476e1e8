package io.hydrion.script;

import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.protocol.ReplyTooLargeException;
import io.hydrion.protocol.RespWriter;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaMemory;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.script.lua.stdlib.Rand48;
import org.jspecify.annotations.Nullable;

/** A Lua state that is bound to the server and runs one program at a time. */
final class LuaHost {
  private static final LuaString KEYS = LuaString.of("KEYS");
  private static final LuaString REDIS = LuaString.of("redis");
  private static final LuaString ARGV = LuaString.of("ARGV");

  /**
   * The number of EVAL or FCALL arguments before the keys: the command name, the script or
   * function, and numkeys.
   */
  static final int HEAD = 3;

  /**
   * If a script has received at most this many reply bytes from its commands, its result is written
   * without measuring its size first.
   */
  private static final int UNMEASURED_MAX = 1 << 20;

  private final LuaState lua;
  private final CommandCaller caller;
  private final MemoryBudget budget;
  private final RunningScripts running;
  private final Rand48 random;
  private long preparedBytes;

  /** The program that is running, or null. Other threads read it to watch and kill the program. */
  private volatile @Nullable ScriptRun current;

  /** Whether {@link RunningScripts} knows this host. */
  volatile boolean isWatched;

  LuaHost(
      ServerContext context,
      CommandExecutor executor,
      Rand48 random,
      LuaMemory memory,
      RunningScripts running) {
    this.running = running;
    this.random = new Rand48(random);
    lua = Sandbox.open(context.settings(), context.clock(), this.random, memory);
    budget = context.budget();
    caller = new CommandCaller(context, executor, lua);
    RedisLibrary.install(lua, caller);
  }

  LuaState lua() {
    return lua;
  }

  /** Finishes preparing a state for EVAL scripts. */
  void protectScripts() {
    if (lua.globals().get(REDIS) instanceof LuaTable redis) {
      RedisLibrary.addDebugging(redis);
    }
    Sandbox.protect(lua);
    preparedBytes = lua.heldBytes();
  }

  /** The size of the idle state in bytes. Scripts cannot leave anything behind in it. */
  long preparedBytes() {
    return preparedBytes;
  }

  /** Runs a script, whose keys and arguments are global variables. */
  void eval(ScriptRun run, Script script, int keys, RespWriter out) {
    try {
      run(
          run,
          keys,
          out,
          (names, values) -> {
            setArguments(names, values);
            return script.chunk.load(lua).call(lua);
          });
    } finally {
      setArguments(null, null);
      lua.forgetHeldBytes();
    }
  }

  private void setArguments(@Nullable LuaTable keys, @Nullable LuaTable values) {
    LuaTable globals = lua.globals();
    globals.setReadOnly(false);
    globals.put(KEYS, keys);
    globals.put(ARGV, values);
    globals.setReadOnly(true);
  }

  /** Runs a function, which gets its keys and arguments as two tables. */
  void call(ScriptRun run, LuaFunction function, int keys, RespWriter out) {
    run(run, keys, out, (names, values) -> function.call(lua, names, values));
  }

  /** A script or function, given the keys and the other arguments of its call. */
  private interface Program {
    @Nullable Object run(LuaTable keys, LuaTable values);
  }

  private LuaTable arguments(Request request, int from, int to) {
    LuaTable table = lua.newTable(to - from, 0);
    for (int i = from; i < to; i++) {
      lua.reserve(request.length(i));
      table.put(i - from + 1, lua.newString(request.copy(i)));
    }
    return table;
  }

  private void run(ScriptRun run, int keys, RespWriter out, Program program) {
    Request request = run.caller;
    caller.begin(run);
    current = run;
    try {
      running.begin(run);
      // The arguments are charged to the program, so they are created within its run.
      LuaFunction.Body main =
          (state, none) ->
              program.run(
                  arguments(request, HEAD, HEAD + keys),
                  arguments(request, HEAD + keys, request.argc()));
      reply(LuaFunction.first(lua.run(LuaFunction.of(main), LuaFunction.NONE)), out);
    } catch (LuaError e) {
      if (run.isAbandoned()) {
        request.suspension().offload();
        return;
      }
      boolean isNew = !(e.value() instanceof LuaTable table && ScriptErrors.isCounted(table));
      out.error(ScriptErrors.describe(e, run.name), isNew);
    } finally {
      random.endRun();
      caller.end();
      current = null;
      running.end(run);
    }
  }

  private void reply(@Nullable Object result, RespWriter out) {
    int length = out.length();
    long drained = out.drained();
    try {
      if (result instanceof LuaTable && caller.repliedBytes() > UNMEASURED_MAX && out.collects()) {
        // Reserve memory first, because a partly written reply cannot be rolled back.
        out.expect(replyBytes(result, out.isResp3()));
      }
      write(result, out);
    } catch (ReplyTooLargeException e) {
      if (out.drained() != drained) {
        throw e;
      }
      out.truncate(length);
      out.error("OOM the script has run, but 'work-memory' has too little left for its reply.");
    }
  }

  private long replyBytes(@Nullable Object result, boolean isResp3) {
    RespWriter counter = new RespWriter();
    counter.setResp3(isResp3);
    counter.setSink((bytes, length) -> {});
    write(result, counter);
    return counter.drained() + counter.length();
  }

  private void write(@Nullable Object result, RespWriter out) {
    new LuaToResp(out, caller.isResp3(), lua.heldBytes()).write(result, budget.work());
  }

  @Nullable ScriptRun current() {
    return current;
  }

  /** Makes the running program check after its current step whether it has been killed. */
  void interrupt() {
    lua.interrupt(this::endIfKilled);
  }

  /** Raises an error repeatedly, so that a program cannot continue by catching it. */
  private void endIfKilled() {
    ScriptRun run = current;
    String error = run == null ? null : run.killError();
    if (error != null) {
      interrupt();
      throw ScriptErrors.raise(ScriptErrors.ofReply(lua, error));
    }
  }
}
