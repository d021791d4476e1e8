package io.hydrion.execution.dispatch;

import io.hydrion.config.Directive;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.security.audit.Actor;
import io.hydrion.security.audit.AuditLog;
import io.hydrion.security.audit.AuditLog.Outcome;
import io.hydrion.security.audit.LogTags;
import java.util.Objects;
import java.util.Set;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/** Records administrative commands in the audit log, with no argument that could be secret. */
public final class AuditedCommands {
  /** Administrative commands that monitoring tools and replicas send all the time. */
  private static final Set<String> ROUTINE =
      Set.of(
          "client|list",
          "client|no-evict",
          "cluster|count-failure-reports",
          "cluster|replicas",
          "cluster|slaves",
          "commandlog|get",
          "commandlog|len",
          "config|get",
          "hotkeys|get",
          "lastsave",
          "latency|doctor",
          "latency|graph",
          "latency|histogram",
          "latency|history",
          "latency|latest",
          "replconf",
          "role",
          "slowlog|get",
          "slowlog|len");

  /** Commands that change the server as a whole, although Redis does not call them admin. */
  private static final Set<String> SWEEPING =
      Set.of(
          "flushall",
          "flushdb",
          "function|delete",
          "function|flush",
          "function|load",
          "function|restore",
          "swapdb");

  private static final int NAMES_MAX = 64;
  private static final int NAME_MAX = 256;

  private AuditedCommands() {}

  /**
   * Wraps a handler so that its command is recorded in the audit log. Returns the handler unchanged
   * if the command is not audited.
   */
  public static CommandHandler wrap(AuditLog audit, CommandSpec command, CommandHandler handler) {
    if (!audit.isOn() || !isAudited(command)) {
      return handler;
    }
    return (request, out) -> {
      long errors = out.errors();
      Outcome outcome = Outcome.FAILURE;
      try {
        handler.handle(request, out);
        if (out.errors() == errors) {
          outcome = request.suspension().waits() ? Outcome.UNKNOWN : Outcome.SUCCESS;
        }
      } finally {
        if (!request.session().isPrimary()
            && !request.worker().isReplaying()
            && !(outcome == Outcome.UNKNOWN && request.isRetry())) {
          record(audit, request, outcome);
        }
      }
    };
  }

  private static void record(AuditLog audit, Request request, Outcome outcome) {
    // Audit the real client, not the internal session that a script's commands use.
    Actor client = Objects.requireNonNullElse(LogTags.current(), request.session()).actor();
    CommandSpec command = request.command();
    if (command.has(CommandFlags.ADMIN)) {
      audit.adminCommand(client, command.fullName(), target(request, outcome), outcome);
    } else {
      audit.command(client, command.fullName(), outcome);
    }
  }

  private static boolean isAudited(CommandSpec command) {
    return command.has(CommandFlags.ADMIN)
        ? !ROUTINE.contains(command.fullName())
        : SWEEPING.contains(command.fullName());
  }

  private static @Nullable String target(Request request, Outcome outcome) {
    StringJoiner names = new StringJoiner(" ");
    int end = Math.min(request.argc(), 2 * NAMES_MAX);
    String command = request.command().fullName();
    if (command.equals("config|set")) {
      for (int i = 2; i < end; i += 2) {
        Directive<?> directive = Directive.find(request.text(i, NAME_MAX));
        names.add(directive == null ? "?" : directive.name());
      }
    } else if (outcome == Outcome.SUCCESS && command.equals("acl|setuser")) {
      names.add(request.text(2, NAME_MAX));
    } else if (outcome != Outcome.FAILURE && command.startsWith("store.")) {
      names.add(request.text(1, NAME_MAX));
    }
    return names.length() == 0 ? null : names.toString();
  }
}
