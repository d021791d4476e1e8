package io.hydrion.command.server;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.Offload;
import io.hydrion.config.ShutdownOption;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.script.Scripts;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/** SHUTDOWN: stops the server. */
public final class ShutdownCommands {
  private final Shutdown shutdown;
  private final Scripts scripts;

  public ShutdownCommands(Shutdown shutdown, Scripts scripts) {
    this.shutdown = shutdown;
    this.scripts = scripts;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        row(
                "SHUTDOWN",
                -1,
                "server",
                "1.0.0",
                ADMIN | NOSCRIPT | LOADING | STALE | NO_MULTI | ALLOW_BUSY)
            .syntax("[NOSAVE | SAVE] [NOW]^7.0.0 [FORCE]^7.0.0 [SAFE]^9.0.0 [ABORT]^7.0.0")
            .complexity("O(N) when it saves, N = keys of all databases, else O(1)")
            .summary("Saves the dataset as configured and stops the server.")
            .history("7.0.0", "modifiers NOW, FORCE and ABORT")
            .history("9.0.0", "modifier SAFE, of Valkey")
            .run(this::shutdown));
  }

  private void shutdown(Request request, RespWriter out) {
    if (request.argc() == 2 && request.is(1, "abort")) {
      if (shutdown.abort()) {
        out.ok();
      } else {
        out.error("ERR No shutdown in progress.");
      }
      return;
    }
    Set<ShutdownOption> options = EnumSet.noneOf(ShutdownOption.class);
    for (int i = 1; i < request.argc(); i++) {
      ShutdownOption option = ShutdownOption.named(request.text(i));
      if (option == null) {
        throw new CommandError(Errors.SYNTAX);
      }
      options.add(option);
    }
    if (ShutdownOption.contradict(options)) {
      throw new CommandError(Errors.SYNTAX);
    }
    String busy = scripts.busyError();
    if (busy != null && !options.contains(ShutdownOption.NOSAVE)) {
      throw new CommandError(busy);
    }
    boolean isUrgent = busy != null || options.contains(ShutdownOption.NOW);
    Offload.run(
        request,
        out,
        () -> isUrgent ? shutdown.prepare(options) : shutdown.handOverAndPrepare(options),
        (worked, reply) -> end(request, reply, worked));
  }

  private void end(Request request, RespWriter out, boolean can) {
    if (can) {
      request.session().output().close(true);
      shutdown.stop();
    } else {
      out.error("ERR Errors trying to SHUTDOWN. Check logs.");
    }
  }
}
