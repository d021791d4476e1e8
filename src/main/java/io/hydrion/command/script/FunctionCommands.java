package io.hydrion.command.script;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.cluster.Cluster;
import io.hydrion.command.CatalogChanges;
import io.hydrion.command.Help;
import io.hydrion.command.MatchPattern;
import io.hydrion.command.key.DumpCommands;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.persistence.rdb.FunctionDump;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.AuditPolicy;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.DatabaseSpec;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.protocol.spec.ScatterPolicy.Merge;
import io.hydrion.protocol.spec.ScatterPolicy.Target;
import io.hydrion.script.FunctionLibrary;
import io.hydrion.script.FunctionLibrary.Function;
import io.hydrion.script.Functions;
import io.hydrion.script.Functions.Edit;
import io.hydrion.script.Functions.Policy;
import io.hydrion.script.InvalidScriptException;
import io.hydrion.script.ScriptFlag;
import io.hydrion.script.Scripts;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** FCALL, and FUNCTION, which manages function libraries. */
public final class FunctionCommands {
  /**
   * The flags of commands that change function libraries. They lock all shards, so no function runs
   * and no snapshot starts between a change and its propagation.
   */
  private static final int CHANGES_LIBRARIES = NOSCRIPT | UNDECLARED_KEYS;

  /** The flags of commands that read the libraries, and so wait until a change is complete. */
  private static final int READS_LIBRARIES = NOSCRIPT | UNDECLARED_KEYS;

  private final Scripts scripts;
  private final CatalogChanges changes;
  private final Supplier<@Nullable Cluster> cluster;

  /**
   * @param cluster supplies null unless this server is a node of a sharded cluster
   */
  public FunctionCommands(
      Scripts scripts, CatalogChanges changes, Supplier<@Nullable Cluster> cluster) {
    this.scripts = scripts;
    this.changes = changes;
    this.cluster = cluster;
  }

  private Functions functions() {
    return scripts.functions();
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        call("FCALL", MAY_REPLICATE, "RW ACCESS UPDATE", ScriptCommands.WRITTEN_KEYS)
            .summary("Calls a function.")
            .run((request, out) -> call(request, out, false)),
        call("FCALL_RO", READONLY, "RO ACCESS", ScriptCommands.READ_KEYS)
            .summary("Calls a function that does not write.")
            .run((request, out) -> call(request, out, true)),
        function());
  }

  private CommandDefinition.Builder call(String name, int kind, String keyFlags, String note) {
    int flags = ScriptCommands.RUNS | kind;
    return row(name, -3, "scripting", "7.0.0", flags)
        .syntax("function numkeys [key [key ...]] [arg [arg ...]]")
        .keys(KeySpec.keyNum(2, keyFlags))
        .note(note)
        .flagsBy(arguments -> functions().flags(arguments, flags))
        .trait(CommandTrait.REPLACEABLE_CODE)
        .complexity("depends on the function");
  }

  private CommandDefinition function() {
    CommandDefinition command =
        row("FUNCTION", -2, "scripting", "7.0.0", 0)
            .summary("Manages function libraries.")
            .container();
    changes(command, "DELETE", 3, 0, "library-name")
        .summary("Deletes a library.")
        .run(this::delete);
    command
        .sub("DUMP", 2, "7.0.0", READS_LIBRARIES)
        .trait(CommandTrait.READS_FUNCTIONS)
        .complexity("O(N), N = libraries")
        .summary("Serializes all libraries in a form that FUNCTION RESTORE accepts.")
        .run(this::dump);
    changes(command, "FLUSH", -2, 0, "[ASYNC | SYNC]")
        .summary("Deletes all libraries.")
        .run(this::flush);
    command.help("7.0.0").run(Help::subcommands);
    command
        .sub("KILL", 2, "7.0.0", NOSCRIPT | ALLOW_BUSY)
        .scatter(Target.SCRIPT_NODES, Merge.ONE_SUCCEEDED)
        .tips("request_policy:all_shards", "response_policy:one_succeeded")
        .complexity("O(1)")
        .summary("Stops the running function.")
        .run((request, out) -> functions().kill(request, out));
    command
        .sub("LIST", -2, "7.0.0", READS_LIBRARIES, "[LIBRARYNAME library-name-pattern] [WITHCODE]")
        .tips("nondeterministic_output_order")
        .trait(CommandTrait.READS_FUNCTIONS)
        .complexity("O(N), N = functions")
        .summary("Lists libraries and their functions.")
        .run(this::list);
    changes(command, "LOAD", -3, DENYOOM, "[REPLACE] function-code")
        .summary("Loads a library.")
        .run(this::load);
    changes(command, "RESTORE", -3, DENYOOM, "serialized-value [FLUSH | APPEND | REPLACE]")
        .summary("Restores the libraries serialized by FUNCTION DUMP.")
        .run(this::restore);
    command
        .sub("STATS", 2, "7.0.0", NOSCRIPT | ALLOW_BUSY)
        .tips("nondeterministic_output", "request_policy:all_shards", "response_policy:special")
        .complexity("O(1)")
        .summary("Shows the running function and the number of libraries and functions.")
        .run((request, out) -> functions().describe(request, out));
    return command;
  }

  private CommandDefinition.Builder changes(
      CommandDefinition command, String name, int arity, int flags, String syntax) {
    // A cluster changes its topology, and has its own limit on the memory of libraries.
    int effect = (changes.flags() & WRITE) != 0 ? WRITE | flags : MAY_REPLICATE;
    return command
        .sub(name, arity, "7.0.0", CHANGES_LIBRARIES | effect, syntax)
        .acl("scripting", "write")
        // Changing a library requires access to all databases, because its functions can run in any
        // of them with their caller's permissions.
        .databases(new DatabaseSpec.All())
        .audit(AuditPolicy.COMMAND)
        .tips("request_policy:all_shards", "response_policy:all_succeeded")
        .complexity("O(N), N = functions");
  }

  private void call(Request request, RespWriter out, boolean isReadOnly) {
    if (!functions().has(request)) {
      requireAllLibraries();
    }
    functions().call(request, out, isReadOnly);
  }

  private void dump(Request request, RespWriter out) {
    requireAllLibraries();
    out.bulk(FunctionDump.of(functions().codes()));
  }

  private void requireAllLibraries() {
    Cluster nodes = cluster.get();
    if (nodes != null && nodes.libraries().problem() != null) {
      throw new CommandError("TRYAGAIN This node lacks a function library; see CLUSTER PROBLEMS");
    }
  }

  // ---- changing function libraries

  /** Applies an edit, whose result is the reply, to this server's libraries or to its cluster's. */
  private void change(Request request, RespWriter out, Edit<Consumer<RespWriter>> edit) {
    if (changes.isForCluster(request)) {
      // Cluster clients send the command to each primary.
      boolean mayBeRepeat = request.session().cluster().isDirect();
      changes.inCluster(
          request, out, "functions", nodes -> nodes.libraries().change(edit, mayBeRepeat), null);
    } else if (functions().isShared()) {
      out.ok(); // a primary's log from before the cluster had a list
    } else {
      try {
        edit.apply(functions()).accept(out);
        request.propagation().countChanges(1);
      } catch (InvalidScriptException e) {
        out.error("ERR " + e.getMessage());
      }
    }
  }

  private void delete(Request request, RespWriter out) {
    String name = request.text(2);
    change(
        request,
        out,
        libraries -> {
          libraries.delete(name);
          return RespWriter::ok;
        });
  }

  private void flush(Request request, RespWriter out) {
    if (request.argc() > 3) {
      misused(request, out);
    } else if (request.argc() == 3 && !request.is(2, "sync") && !request.is(2, "async")) {
      out.error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
    } else {
      // Count one freed object per function, plus one for the Lua state.
      ScriptCommands.countFreed(request, functions().count() + 1);
      change(
          request,
          out,
          libraries -> {
            libraries.flush();
            return RespWriter::ok;
          });
    }
  }

  private static void misused(Request request, RespWriter out) {
    out.error(
        "ERR unknown subcommand or wrong number of arguments for '"
            + request.textUpToNul(1)
            + "'. Try FUNCTION HELP.");
  }

  private void load(Request request, RespWriter out) {
    int last = request.argc() - 1;
    for (int i = 2; i < last; i++) {
      if (!request.is(i, "replace")) {
        throw new CommandError("ERR Unknown option given: " + request.textUpToNul(i));
      }
    }
    byte[] code = request.copy(last);
    boolean isLimited = !request.isReplaying();
    change(
        request,
        out,
        libraries -> {
          String name = libraries.load(code, last > 2, isLimited);
          return reply -> reply.bulk(name);
        });
  }

  private void restore(Request request, RespWriter out) {
    if (request.argc() > 4) {
      misused(request, out);
      return;
    }
    Policy policy = policy(request);
    if (!DumpCommands.isWhole(request.bytes(2), request.offset(2), request.length(2), false)) {
      throw new CommandError("ERR DUMP payload version or checksum are wrong");
    }
    try {
      List<byte[]> codes = FunctionDump.codes(request.copy(2));
      change(
          request,
          out,
          libraries -> {
            libraries.restore(codes, policy);
            return RespWriter::ok;
          });
    } catch (RdbFormatException e) {
      out.error("ERR " + e.getMessage());
    }
  }

  private static Policy policy(Request request) {
    if (request.argc() < 4 || request.is(3, "append")) {
      return Policy.APPEND;
    } else if (request.is(3, "flush")) {
      return Policy.FLUSH;
    } else if (request.is(3, "replace")) {
      return Policy.REPLACE;
    }
    throw new CommandError(
        "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  }

  // ---- FUNCTION LIST

  private void list(Request request, RespWriter out) {
    boolean showsCode = false;
    byte[] pattern = null;
    for (int i = 2; i < request.argc(); i++) {
      if (!showsCode && request.is(i, "withcode")) {
        showsCode = true;
      } else if (pattern == null && request.is(i, "libraryname")) {
        if (++i == request.argc()) {
          throw new CommandError("ERR library name argument was not given");
        }
        pattern = Bytes.of(Bytes.lower(request.text(i)));
      } else {
        throw new CommandError("ERR Unknown argument " + request.textUpToNul(i));
      }
    }
    byte[] wanted = pattern;
    List<FunctionLibrary> shown =
        functions().libraries().stream()
            .filter(
                l ->
                    wanted == null || MatchPattern.matches(wanted, Bytes.of(Bytes.lower(l.name()))))
            .toList();
    out.array(shown.size());
    for (FunctionLibrary library : shown) {
      show(library, showsCode, out);
    }
  }

  private static void show(FunctionLibrary library, boolean showsCode, RespWriter out) {
    out.map(showsCode ? 4 : 3);
    out.bulk("library_name");
    out.bulk(library.name());
    out.bulk("engine");
    out.bulk("LUA");
    out.bulk("functions");
    out.array(library.functions().size());
    for (Function function : library.functions().values()) {
      out.map(3);
      out.bulk("name");
      out.bulk(function.name());
      out.bulk("description");
      String description = function.description();
      if (description == null) {
        out.nil();
      } else {
        out.bulk(description);
      }
      out.bulk("flags");
      out.set(function.flags().size());
      for (ScriptFlag flag : function.flags()) {
        out.simple(flag.text());
      }
    }
    if (showsCode) {
      out.bulk("library_code");
      out.bulk(library.code());
    }
  }
}
