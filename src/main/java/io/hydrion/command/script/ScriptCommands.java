package io.hydrion.command.script;

import static io.hydrion.config.Directives.LAZYFREE_LAZY_USER_FLUSH;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;
import static io.hydrion.protocol.spec.CommandFlags.FOLLOWS_LINKS;

import io.hydrion.command.Help;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.protocol.spec.ScatterPolicy.Merge;
import io.hydrion.protocol.spec.ScatterPolicy.Target;
import io.hydrion.script.InvalidScriptException;
import io.hydrion.script.Scripts;
import java.util.List;

/** EVAL and its variants, and SCRIPT, which manages the script cache. */
public final class ScriptCommands {
  static final int RUNS =
      NOSCRIPT | STALE | SKIP_MONITOR | NO_MANDATORY_KEYS | UNDECLARED_KEYS | FOLLOWS_LINKS;
  static final String WRITTEN_KEYS =
      "We cannot tell how the keys will be used so we assume the worst, RW and UPDATE";
  static final String READ_KEYS =
      "We cannot tell how the keys will be used so we assume the worst, RO and ACCESS";

  private final Scripts scripts;

  public ScriptCommands(Scripts scripts) {
    this.scripts = scripts;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        eval("EVAL", "2.6.0", "script", false, false)
            .summary("Runs a Lua script.")
            .run((request, out) -> scripts.eval(request, out, false, false)),
        eval("EVALSHA", "2.6.0", "sha1", true, false)
            .summary("Runs a cached Lua script by its SHA-1.")
            .run((request, out) -> scripts.eval(request, out, true, false)),
        eval("EVAL_RO", "7.0.0", "script", false, true)
            .summary("Runs a Lua script that does not write.")
            .run((request, out) -> scripts.eval(request, out, false, true)),
        eval("EVALSHA_RO", "7.0.0", "sha1", true, true)
            .summary("Runs a cached Lua script that does not write by its SHA-1.")
            .run((request, out) -> scripts.eval(request, out, true, true)),
        script());
  }

  private CommandDefinition.Builder eval(
      String name, String since, String what, boolean isSha, boolean isReadOnly) {
    int flags = RUNS | (isReadOnly ? READONLY : MAY_REPLICATE);
    return row(name, -3, "scripting", since, flags)
        .syntax(what + " numkeys [key [key ...]] [arg [arg ...]]")
        .keys(KeySpec.keyNum(2, isReadOnly ? "RO ACCESS" : "RW ACCESS UPDATE"))
        .note(isSha ? "" : isReadOnly ? READ_KEYS : WRITTEN_KEYS)
        .flagsBy(arguments -> scripts.flags(arguments, isSha, flags))
        .trait(CommandTrait.DEBUGGABLE)
        .complexity("depends on the script");
  }

  private CommandDefinition script() {
    CommandDefinition command =
        row("SCRIPT", -2, "scripting", "2.6.0", 0).summary("Manages the script cache.").container();
    command
        .sub("DEBUG", 3, "3.2.0", NOSCRIPT, "<YES | SYNC | NO>")
        .complexity("O(1)")
        .trait(CommandTrait.BINDS_CONNECTION)
        .summary(
            "There is no debugger: YES and SYNC fail, and the connection's scripts are refused"
                + " until NO.")
        .run(ScriptCommands::debug);
    command
        .sub("EXISTS", -3, "2.6.0", NOSCRIPT, "sha1 [sha1 ...]")
        .tips("request_policy:all_shards", "response_policy:agg_logical_and")
        .scatter(Target.SCRIPT_NODES, Merge.MIN)
        .complexity("O(N), N = scripts named")
        .summary("Checks which scripts are cached.")
        .run(this::exists);
    command
        // The locks keep a transaction from losing a script between two of its commands.
        .sub("FLUSH", -2, "2.6.0", NOSCRIPT | ALL_SHARDS, "[ASYNC | SYNC]")
        .history("6.2.0", "Added the modifiers `ASYNC` and `SYNC`.")
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .scatter(Target.SCRIPT_NODES, Merge.FIRST)
        .complexity("O(N), N = scripts")
        .summary("Clears the script cache.")
        .run(this::flush);
    command.help("5.0.0").run(Help::subcommands);
    command
        .sub("KILL", 2, "2.6.0", NOSCRIPT | ALLOW_BUSY)
        .scatter(Target.SCRIPT_NODES, Merge.ONE_SUCCEEDED)
        .tips("request_policy:all_shards", "response_policy:one_succeeded")
        .complexity("O(1)")
        .summary("Stops the running script.")
        .run(scripts::kill);
    command
        .sub("LOAD", 3, "2.6.0", NOSCRIPT | STALE, "script")
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .scatter(Target.SCRIPT_NODES, Merge.FIRST)
        .complexity("O(N), N = length of the script")
        .summary("Caches a script without running it, and returns its SHA-1.")
        .run(this::load);
    command
        .sub("SHOW", 3, "8.0.0", NOSCRIPT, "sha1")
        .complexity("O(1)")
        .summary("Returns the source of a cached script.")
        .run(this::show);
    return command;
  }

  /**
   * Refuses to debug. {@code redis-cli --ldb} ignores the error, and tells its user that changes
   * will be rolled back, so the script that follows must be refused too.
   */
  private static void debug(Request request, RespWriter out) {
    boolean isWanted = request.is(2, "yes") || request.is(2, "sync");
    if (!isWanted && !request.is(2, "no")) {
      throw new CommandError("ERR Use SCRIPT DEBUG YES/SYNC/NO");
    }
    request.session().setExpectsDebugger(isWanted);
    out.okOr(isWanted ? "ERR This server has no debugger for scripts" : null);
  }

  private void exists(Request request, RespWriter out) {
    out.array(request.argc() - 2L);
    for (int i = 2; i < request.argc(); i++) {
      out.integer(scripts.exists(request.text(i)) ? 1 : 0);
    }
  }

  private void flush(Request request, RespWriter out) {
    if (request.argc() > 3
        || (request.argc() == 3 && !request.is(2, "sync") && !request.is(2, "async"))) {
      throw new CommandError("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    }
    countFreed(request, scripts.count());
    scripts.flush();
    out.ok();
  }

  /**
   * Adds the objects dropped by an asynchronous SCRIPT FLUSH or FUNCTION FLUSH to the lazy-free
   * statistics.
   */
  static void countFreed(Request request, int objects) {
    if (request.argc() == 3
        ? request.is(2, "async")
        : request.settings().get(LAZYFREE_LAZY_USER_FLUSH)) {
      request.worker().stats().lazyFreed += objects;
    }
  }

  private void load(Request request, RespWriter out) {
    try {
      out.bulk(scripts.load(request.copy(2)));
    } catch (InvalidScriptException e) {
      out.error("ERR " + e.getMessage());
    }
  }

  private void show(Request request, RespWriter out) {
    byte[] text = scripts.text(request.text(2));
    if (text == null) {
      out.error("NOSCRIPT No matching script.");
    } else {
      out.bulk(text);
    }
  }
}
