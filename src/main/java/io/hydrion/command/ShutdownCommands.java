package io.hydrion.command;

import static io.hydrion.execution.Row.row;
import static io.hydrion.model.Flags.*;

import io.hydrion.config.ShutdownOption;
import io.hydrion.engine.Engine;
import io.hydrion.engine.Shutdown;
import io.hydrion.execution.Request;
import io.hydrion.execution.Row;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/** SHUTDOWN: stops the server. */
final class ShutdownCommands {
  private final Engine engine;

  ShutdownCommands(Engine engine) {
    this.engine = engine;
  }

  /** The rows of the family. */
  List<Row> table() {
    return List.of(
        row(
                "SHUTDOWN",
                -1,
                "server",
                "1.0.0",
                ADMIN | NOSCRIPT | LOADING | STALE | NO_MULTI | ALLOW_BUSY,
                "[NOSAVE | SAVE] [NOW]^7.0.0 [FORCE]^7.0.0 [SAFE]^9.0.0 [ABORT]^7.0.0")
            .complexity("O(N) when it saves, N = keys of all databases, else O(1)")
            .summary("Saves the dataset as configured and stops the server.")
            .history("7.0.0", "modifiers NOW, FORCE and ABORT")
            .history("9.0.0", "modifier SAFE, of Valkey")
            .run(this::shutdown));
  }

  private void shutdown(Request q, RespWriter out) {
    if (q.argc() == 2 && q.is(1, "abort")) {
      if (engine.shutdown().abort()) {
        out.ok();
      } else {
        out.error("ERR No shutdown in progress.");
      }
      return;
    }
    Set<ShutdownOption> options = EnumSet.noneOf(ShutdownOption.class);
    for (int i = 1; i < q.argc(); i++) {
      ShutdownOption option = ShutdownOption.named(q.text(i));
      if (option == null) {
        out.error(Errors.SYNTAX);
        return;
      }
      options.add(option);
    }
    if (ShutdownOption.contradict(options)) {
      out.error(Errors.SYNTAX);
      return;
    }
    String busy = engine.scripts().busyError();
    if (busy != null && !options.contains(ShutdownOption.NOSAVE)) {
      out.error(busy);
      return;
    }
    Shutdown shutdown = engine.shutdown();
    PersistenceCommands.done(
        q, out, () -> shutdown.prepare(options), (worked, reply) -> end(q, reply, worked));
  }

  private void end(Request q, RespWriter out, boolean can) {
    if (can) {
      q.session().outlet().close(true);
      engine.shutdown().stop();
    } else {
      out.error("ERR Errors trying to SHUTDOWN. Check logs.");
    }
  }
}
