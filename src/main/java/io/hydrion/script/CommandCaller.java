package io.hydrion.script;

import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Worker;
import io.hydrion.execution.session.NoOutput;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.memory.BufferPool;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.security.acl.AclLog;
import io.hydrion.security.acl.Denial;
import io.hydrion.security.acl.User;
import io.hydrion.store.NamedStore;
import io.hydrion.util.text.DoubleText;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Runs the commands that a script calls. Belongs to a {@link LuaHost}. */
final class CommandCaller {
  private static final int KEPT_MAX = 64 * 1024;

  private final ServerContext context;
  private final CommandExecutor executor;
  private final LuaState lua;
  private final RespToLua replies;
  private final RespWriter out;

  /** The session that runs the commands. It uses the script's database and protocol. */
  private final Session session =
      new Session(0, new NoOutput(), new SessionAddresses("", "", true, false), 0);

  private byte[] bytes = new byte[256];
  private int[] offsets = new int[16];
  private int[] lengths = new int[16];

  private long repliedBytes;
  private boolean hasPinned;

  private @Nullable Worker worker;
  private @Nullable Request request;
  private @Nullable ScriptRun run;

  CommandCaller(ServerContext context, CommandExecutor executor, LuaState lua) {
    this.context = context;
    this.executor = executor;
    this.lua = lua;
    replies = new RespToLua(lua);
    out = new RespWriter(context.budget().work()::available);
    out.setErrorListener(context.telemetry().errors()::count);
  }

  /** Returns the total size in bytes of the replies to the running script's commands. */
  long repliedBytes() {
    return repliedBytes;
  }

  /** Lets a script call commands, until {@link #end}. */
  void begin(ScriptRun current) {
    run = current;
    repliedBytes = 0;
    Worker w = current.caller.worker();
    worker = w;
    request = w.beginNested();
    hasPinned = current.session.auth().pin();
    session.auth().impersonate(current.session);
    session.selectDatabase(current.session.database());
    session.modes().isNoTouch = current.session.modes().isNoTouch;
    session.cluster().setReadsFromReplicas(current.session.cluster().readsFromReplicas());
    session.cluster().setOnlySlot(current.onlySlot);
    setResp3(false);
  }

  void end() {
    Worker w = worker;
    assert w != null;
    w.effects().setTargets(RedisLibrary.REPL_ALL);
    w.endNested();
    if (hasPinned && run != null) {
      run.session.auth().unpin();
    }
    worker = null;
    request = null;
    run = null;
    out.clear();
    if (bytes.length > KEPT_MAX) {
      BufferPool.release(bytes);
      bytes = new byte[256];
    }
  }

  /** Returns the running script invocation, or null while a function library is being loaded. */
  @Nullable ScriptRun run() {
    return run;
  }

  boolean isResp3() {
    return session.isResp3();
  }

  /** Sets the protocol for replies to the script's commands. */
  void setResp3(boolean value) {
    session.setResp3(value);
    out.setResp3(value);
  }

  /** Sets whether the effects of commands propagate to the append log and to replicas. */
  void setTargets(int targets) {
    Worker w = worker;
    assert w != null;
    w.effects().setTargets(targets);
  }

  /**
   * Runs a command.
   *
   * @return the value of its reply, which may be an error table
   */
  @Nullable Object call(@Nullable Object[] args) {
    LuaTable wrong = take(args);
    if (wrong != null) {
      return wrong;
    }
    Worker w = worker;
    Request running = request;
    ScriptRun current = run;
    assert w != null && running != null && current != null;

    CommandSpec command = resolve(running, args.length);
    String refusal = refuse(current, running, command, args.length);
    if (refusal != null) {
      context.telemetry().errors().count(refusal);
      if (command != null) {
        w.stats().rejected[command.id()]++;
      }
      return ScriptErrors.counted(lua, refusal);
    }
    CommandSpec called = running.command();
    boolean hasEffect =
        called.has(CommandFlags.CHANGES) || called.has(CommandTrait.HAS_SIDE_EFFECTS);
    if (hasEffect && !current.beginEffect(called.has(CommandFlags.WRITE))) {
      throw ScriptErrors.raise(
          ScriptErrors.ofReply(lua, Objects.requireNonNull(current.killError())));
    }
    if (called.has(CommandFlags.WRITE)) {
      current.recordWriteTo(session.database());
    }
    out.clear();
    executor.runNested(w, running, out);
    repliedBytes += out.length();
    Object reply = replies.read(out.bytes(), out.length());
    // Return a large buffer to the pool now, so that it can be reused for the script's result.
    out.clear();
    return reply;
  }

  /** Whether the client's user may run a command; null when there is no such command. */
  @Nullable Boolean isAllowed(@Nullable Object[] args) {
    Request running = request;
    ScriptRun current = run;
    assert running != null && current != null;
    CommandSpec command = resolve(running, args.length);
    User user = current.session.auth().effectiveUser();
    return command == null
        ? null
        : user == null || user.check(command, running, session.database()) == null;
  }

  /** Points the request at the arguments, and finds the command that they call. */
  private @Nullable CommandSpec resolve(Request request, int argc) {
    CommandSpec row = context.commands().find(bytes, offsets[0], lengths[0]);
    if (row == null) {
      return null;
    }
    request.point(session, row, bytes, offsets, lengths, 0, argc);
    return request.resolve(row);
  }

  /** Returns the error that rejects a command, or null if the command may run. */
  private @Nullable String refuse(
      ScriptRun current, Request request, @Nullable CommandSpec command, int argc) {
    if (command == null) {
      return "ERR Unknown Redis command called from script";
    } else if (!command.accepts(argc)) {
      return "ERR Wrong number of args calling Redis command from script";
    } else if (command.has(CommandFlags.NOSCRIPT) && !context.flags().areScriptChecksDisabled()) {
      return "ERR This Redis command is not allowed from script";
    }
    String error = stateError(current, request);
    if (Errors.STALE.equals(error)) {
      return "ERR Can not execute the command on a stale replica";
    }
    Denial denial = Authorization.check(current.session, request, AclLog.Context.LUA);
    if (denial != null) {
      return "ERR ACL failure in script: "
          + Authorization.describe(denial, current.session, request);
    } else if (current.isReadOnly && command.has(CommandFlags.WRITE | CommandFlags.MAY_REPLICATE)) {
      return "ERR Write commands are not allowed from read-only scripts.";
    }
    return error == null && command.has(CommandFlags.DENYOOM) ? memoryError(current) : error;
  }

  /**
   * Returns the error if the server's state refuses a command. Once a script has written, it must
   * be able to finish. A replayed or replicated script was accepted when it first ran.
   */
  private @Nullable String stateError(ScriptRun current, Request request) {
    CommandSpec command = request.command();
    return current.hasWritten() || current.caller.isReplaying()
        ? null
        : context.flags().refusal(command.flags(), ServerFlags.BUSY | ServerFlags.LOADING);
  }

  /**
   * Returns the error if the memory limits refuse a write to the selected database. The server's
   * limit applies until the script's first write, and a store's until its first write there.
   */
  private @Nullable String memoryError(ScriptRun current) {
    int database = session.database();
    if (!current.lacksMemoryIn(database)) {
      return null;
    }
    NamedStore store = context.keyspace().stores().of(database);
    String error = store == null ? null : store.refusal();
    // The dispatcher has counted the refusal by the store in which the script began.
    if (store != null && error != null && database != current.session.database()) {
      store.count(NamedStore.Count.REJECTED_WRITES);
    }
    return error != null || current.hasWritten() ? error : Errors.OUT_OF_MEMORY;
  }

  // ---- arguments

  /**
   * Reads the arguments of a command.
   *
   * @return an error if they are missing or invalid
   */
  @Nullable LuaTable take(@Nullable Object[] args) {
    if (args.length == 0) {
      return ScriptErrors.of(lua, "Please specify at least one argument for this redis lib call");
    }
    if (args.length > offsets.length) {
      offsets = new int[args.length * 2];
      lengths = new int[args.length * 2];
    }
    long most = 0;
    for (Object argument : args) {
      most += argument instanceof LuaString s ? s.length() : DoubleText.LENGTH_MAX;
    }
    reserve(most);
    int end = 0;
    for (int i = 0; i < args.length; i++) {
      offsets[i] = end;
      if (args[i] instanceof LuaString s) {
        byte[] text = s.bytes();
        System.arraycopy(text, 0, bytes, end, text.length);
        end += text.length;
      } else if (args[i] instanceof Double number) {
        end = DoubleText.put(bytes, end, number == 0 ? 0 : number); // Redis passes -0 as 0
      } else {
        return ScriptErrors.of(lua, "Lua redis lib command arguments must be strings or integers");
      }
      lengths[i] = end - offsets[i];
    }
    return null;
  }

  private void reserve(long needed) {
    if (needed > Integer.MAX_VALUE - KEPT_MAX) {
      throw LuaError.outOfMemory();
    } else if (bytes.length < needed) {
      int length = (int) Math.clamp(bytes.length * 3L / 2, needed, Integer.MAX_VALUE - KEPT_MAX);
      BufferPool.release(bytes);
      bytes = new byte[256];
      byte[] idle = BufferPool.reuse(length);
      if (idle == null) {
        lua.reserve(length);
      }
      bytes = idle != null ? idle : new byte[length];
    }
  }
}
