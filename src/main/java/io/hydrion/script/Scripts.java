package io.hydrion.script;

import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Worker;
import io.hydrion.execution.eviction.Eviction;
import io.hydrion.execution.metrics.Monitors;
import io.hydrion.execution.session.Transaction;
import io.hydrion.execution.state.Pause;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.memory.Copies;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.script.lua.LuaMemory;
import io.hydrion.script.lua.stdlib.Rand48;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Stores and runs EVAL scripts. Thread-safe. */
public final class Scripts {
  /*
   * If its source proves that a script touches only the keys that its call declares, it runs under
   * their locks. Any other script locks all shards (CommandFlags.UNDECLARED_KEYS). A potentially
   * slow script runs on its own thread (CommandFlags.LONG). Both are flags of the call,
   * derived from the script's source. The analysis only guesses the time: every script is watched, and
   * one that turns out to be slow before its first effect starts over on a thread of its own.
   *
   * Each thread that runs a script takes an idle Lua state or creates one.
   */
  static final String NO_SCRIPT = "NOSCRIPT No matching script. Please use EVAL.";
  private static final int SHA_LENGTH = 40;

  private final ServerContext context;
  private final LuaMemory memory;
  private final CommandExecutor executor;
  private final Eviction eviction;
  private final ScriptCache cache;
  private final RunningScripts running;
  private final Rand48 random = new Rand48();
  private final Functions functions;
  private volatile IdleHosts idle = new IdleHosts();

  public Scripts(ServerContext context, CommandExecutor executor, Eviction eviction) {
    this.context = context;
    memory = new LuaMemory(context.budget().work());
    this.executor = executor;
    this.eviction = eviction;
    cache = new ScriptCache(context.commands(), context.budget()::limit);
    running = new RunningScripts(context, executor);
    functions = new Functions(this, context.timers(), context.commands());
    context.budget().register(Part.SCRIPTS, () -> cache.codeBytes() + functions.codeBytes());
    context.budget().register(Part.LUA, functions::keptBytes);
  }

  /** The functions that FCALL runs. */
  public Functions functions() {
    return functions;
  }

  RunningScripts running() {
    return running;
  }

  /** Creates a Lua state that is bound to the server. */
  LuaHost newHost() {
    return new LuaHost(context, executor, random, memory, running);
  }

  // ---- EVAL

  /**
   * The flags of a call of EVAL or EVALSHA.
   *
   * @param isSha whether the script is named by its SHA-1, not its text
   * @param base the flags of the command
   */
  public int flags(Arguments arguments, boolean isSha, int base) {
    Script script;
    try {
      script = find(arguments, isSha);
    } catch (InvalidScriptException e) {
      // The invalid script is reported when the command runs.
      return base & ~CommandFlags.UNDECLARED_KEYS;
    } catch (NoMemoryException e) {
      script = null;
    }
    if (script == null) {
      // The script is not cached, but may be loaded before the command runs. Its running time is
      // unknown, so treat it as long-running.
      return base | CommandFlags.LONG;
    }
    int flags = script.traits.keepsToKeys() ? base & ~CommandFlags.UNDECLARED_KEYS : base;
    flags &= script.traits.avoidsLinks() ? ~CommandFlags.FOLLOWS_LINKS : ~0;
    flags |= isLong(script, arguments) ? CommandFlags.LONG : 0;
    return flags(flags, script.flags);
  }

  /** Whether a call of a script may take too long for an event loop. */
  private static boolean isLong(Script script, Arguments call) {
    return script.hasBeenSlow
        || !script.traits.isBounded()
        || (script.traits.loopsOverArguments()
            && call.argc() - LuaHost.HEAD > FunctionCost.ARGUMENTS_MAX);
  }

  /** Derives a call's flags from those that the script or function declares (null if none). */
  static int flags(int base, @Nullable Set<ScriptFlag> flags) {
    if (flags == null) {
      return base;
    }
    boolean writes = !flags.contains(ScriptFlag.NO_WRITES);
    boolean takesMemory = writes && !flags.contains(ScriptFlag.ALLOW_OOM);
    return base & ~(CommandFlags.STALE | CommandFlags.MAY_REPLICATE)
        | (writes ? CommandFlags.WRITE : 0)
        | (takesMemory ? CommandFlags.DENYOOM : 0)
        | (flags.contains(ScriptFlag.ALLOW_STALE) ? CommandFlags.STALE : 0);
  }

  /** The script that a call names by its text or its SHA-1; null if the SHA-1 is unknown. */
  private @Nullable Script find(Arguments arguments, boolean isSha) throws InvalidScriptException {
    if (!isSha) {
      return cache.get(
          Copies.of(arguments.bytes(1), arguments.offset(1), arguments.length(1)), false);
    }
    return arguments.length(1) == SHA_LENGTH
        ? cache.find(Bytes.string(arguments.bytes(1), arguments.offset(1), SHA_LENGTH))
        : null;
  }

  /**
   * Runs a script and replies with its result.
   *
   * @param isSha whether it is named by its SHA-1, not its text
   * @param isReadOnly whether writes are forbidden
   */
  public void eval(Request request, RespWriter out, boolean isSha, boolean isReadOnly) {
    feedMonitors(request);
    Script script;
    try {
      script = find(request, isSha);
    } catch (InvalidScriptException e) {
      throw new CommandError("ERR " + e.getMessage());
    }
    if (script == null) {
      throw new CommandError(NO_SCRIPT);
    }
    int keys = keys(request, Errors.NOT_INTEGER);
    checkRunnable(request, script.flags, isReadOnly);
    IdleHosts hosts = idle;
    LuaHost free = hosts.take();
    LuaHost host = free == null ? newScriptHost() : free;
    try {
      ScriptRun run = newRun(host, script.sha, false, request, script.flags, isReadOnly);
      if (request.suspension().mayOffload()) {
        run.setRepeatable();
      }
      host.eval(run, script, keys, out);
      if (request.suspension().waits()) {
        script.hasBeenSlow = true;
      }
    } finally {
      hosts.release(host);
    }
  }

  /** Sends a call to MONITOR clients, ahead of the script's commands. */
  void feedMonitors(Request request) {
    Monitors monitors = context.telemetry().monitors();
    if (!monitors.isEmpty()) {
      monitors.feed(request.worker(), request, request.session(), request.db().index());
    }
  }

  private LuaHost newScriptHost() {
    LuaHost host = newHost();
    host.protectScripts();
    return host;
  }

  /**
   * Returns the number of keys that an EVAL or FCALL call declares.
   *
   * @param notNumber the error message if numkeys is not an integer
   * @throws CommandError if numkeys is not an integer, is negative, or exceeds the number of
   *     remaining arguments
   */
  static int keys(Request request, String notNumber) {
    long keys = request.integer(2, notNumber);
    if (keys > request.argc() - 3) {
      throw new CommandError("ERR Number of keys can't be greater than number of args");
    } else if (keys < 0) {
      throw new CommandError("ERR Number of keys can't be negative");
    }
    return (int) keys;
  }

  /**
   * Checks that a script with the given flags (null if it declares none) may run now.
   *
   * @throws CommandError if the flags conflict with cluster mode or a read-only command, or if the
   *     server refuses the script because its data is stale, writes are refused or memory is full
   */
  void checkRunnable(Request request, @Nullable Set<ScriptFlag> flags, boolean isReadOnly) {
    if (flags != null && flags.contains(ScriptFlag.NO_CLUSTER) && context.settings().isSharded()) {
      throw new CommandError("ERR Can not run script on cluster, 'no-cluster' flag is set.");
    }
    if (request.isReplaying()) {
      return;
    }
    // As in Redis, a script without flags does not run on stale data, although EVAL itself may.
    int needs = flags == null ? CommandFlags.READONLY : flags(0, flags);
    String error = context.flags().refusal(needs, ServerFlags.BUSY | ServerFlags.LOADING);
    boolean writes = (needs & CommandFlags.WRITE) != 0;
    if (error == null && writes && isReadOnly) {
      error = "ERR Can not execute a script with write flag using *_ro command.";
    } else if (error == null
        && (needs & CommandFlags.DENYOOM) != 0
        && !admitsWrites(request, request.db().index())) {
      error = Errors.OUT_OF_MEMORY;
    }
    if (error != null) {
      throw new CommandError(error);
    }
  }

  ScriptRun newRun(
      LuaHost host,
      String name,
      boolean isFunction,
      Request request,
      @Nullable Set<ScriptFlag> flags,
      boolean isReadOnly) {
    return new ScriptRun(
        host,
        name,
        isFunction,
        request,
        flags,
        isReadOnly,
        database -> admitsWrites(request, database));
  }

  /**
   * Whether the memory limits let a script add data. They admit a transaction as a whole, so its
   * earlier commands cannot make them refuse a script.
   */
  private boolean admitsWrites(Request request, int database) {
    Transaction transaction = request.session().transaction();
    boolean isStore = context.keyspace().stores().of(database) != null;
    return (transaction != null
            && transaction.isWithinLimits()
            && (!isStore || transaction.isCheckedFor(database)))
        || eviction.admitsWrites(database);
  }

  // ---- SCRIPT

  /** Adds a script that is never evicted, and returns its SHA-1. */
  public String load(byte[] body) throws InvalidScriptException {
    return cache.get(body, true).sha;
  }

  public boolean exists(String sha) {
    return cache.find(sha) != null;
  }

  /** The source of a script, or null if the SHA-1 is unknown. */
  public byte @Nullable [] text(String sha) {
    Script script = cache.find(sha);
    return script == null ? null : script.body.bytes();
  }

  /** Forgets all scripts, and the Lua states that have run them. */
  public void flush() {
    cache.clear();
    idle = new IdleHosts();
  }

  /** Answers SCRIPT KILL, which kills the longest-running script. */
  public void kill(Request request, RespWriter out) {
    running.kill(request, out, false);
  }

  /** Whether a script has occupied a worker's thread for long. Any thread may call it. */
  public boolean occupies(Worker worker) {
    return running.occupies(worker);
  }

  /** The error for commands that are refused because of a slow script; null when none is slow. */
  public @Nullable String busyError() {
    return running.busyError();
  }

  /**
   * Prepares a shutdown, and meanwhile kills each script that makes the server BUSY and has not
   * written. An endless script would otherwise prevent the final snapshot.
   */
  public boolean duringShutdown(BooleanSupplier preparation) {
    return running.killingSlowReaders(preparation);
  }

  /**
   * Waits for the running scripts, and kills those that make the server BUSY and have not written.
   */
  public void awaitOrKill(long timeoutMillis) {
    running.killingSlowReaders(
        () -> {
          running.awaitEnd(timeoutMillis);
          return true;
        });
  }

  /** The sources of the scripts that SCRIPT LOAD has added. */
  public List<byte[]> loadedSources() {
    return cache.loadedSources();
  }

  /**
   * Kills all scripts if one of them is slow, at the beginning of a shutdown. Clients are still
   * connected then, so they are paused for good: nobody may see half of a script's writes.
   */
  public void closeIfSlow() {
    if (running.hasOverdue()) {
      context.pause().begin(Pause.Mode.ALL, Long.MAX_VALUE);
      running.close();
    }
  }

  /** Kills all scripts at server shutdown. */
  public void close() {
    running.close();
  }

  // ---- statistics

  public int count() {
    return cache.size();
  }

  /** The number of evicted scripts. */
  public long evicted() {
    return cache.evicted();
  }

  public void resetCount() {
    cache.resetCount();
  }

  /** The size of the scripts' source and compiled code, in bytes. */
  public long codeBytes() {
    return cache.codeBytes();
  }

  /** The size of the idle Lua states, in bytes. */
  public long dataBytes() {
    return idle.bytes();
  }
}
