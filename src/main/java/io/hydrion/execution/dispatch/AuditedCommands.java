package io.hydrion.execution.dispatch;

import io.hydrion.config.Directive;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.protocol.spec.AuditPolicy;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.security.audit.Actor;
import io.hydrion.security.audit.AuditLog;
import io.hydrion.security.audit.AuditLog.Outcome;
import io.hydrion.security.audit.LogTags;
import java.util.Objects;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/** Records administrative commands in the audit log, with no argument that could be secret. */
public final class AuditedCommands {

  private static final int NAMES_MAX = 64;
  private static final int NAME_MAX = 256;

  private AuditedCommands() {}

  /**
   * Wraps a handler so that its command is recorded in the audit log. Returns the handler unchanged
   * if the command is not audited.
   */
  public static CommandHandler wrap(AuditLog audit, CommandSpec command, CommandHandler handler) {
    if (!audit.isOn() || command.audit() == AuditPolicy.NONE) {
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
            && !(outcome == Outcome.UNKNOWN && request.suspension().isRetry())) {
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

  private static @Nullable String target(Request request, Outcome outcome) {
    StringJoiner names = new StringJoiner(" ");
    int end = Math.min(request.argc(), 2 * NAMES_MAX);
    AuditPolicy policy = request.command().audit();
    if (policy == AuditPolicy.WITH_DIRECTIVES || policy == AuditPolicy.WITH_DIRECTIVE_NAMES) {
      for (int i = 2; i < end; i += policy == AuditPolicy.WITH_DIRECTIVES ? 2 : 1) {
        Directive<?> directive = Directive.find(request.text(i, NAME_MAX));
        names.add(directive == null ? "?" : directive.name());
      }
    } else if (outcome == Outcome.SUCCESS && policy == AuditPolicy.WITH_USER) {
      names.add(request.text(2, NAME_MAX));
    } else if (outcome != Outcome.FAILURE && policy == AuditPolicy.WITH_STORE) {
      names.add(request.text(1, NAME_MAX));
    }
    return names.length() == 0 ? null : names.toString();
  }
}
