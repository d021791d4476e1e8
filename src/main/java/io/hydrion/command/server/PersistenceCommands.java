package io.hydrion.command.server;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.Offload;
import io.hydrion.durability.AofRewriter;
import io.hydrion.durability.Persistence;
import io.hydrion.durability.RdbSaver;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.AuditPolicy;
import io.hydrion.protocol.spec.CommandTrait;
import java.util.List;

/** SAVE, BGSAVE, LASTSAVE, BGREWRITEAOF and DISK.PURGE. */
public final class PersistenceCommands {
  private final Persistence persistence;
  private final DiskPurge purge;

  public PersistenceCommands(Persistence persistence, DiskPurge purge) {
    this.purge = purge;
    this.persistence = persistence;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        row("BGREWRITEAOF", 1, "server", "1.0.0", ADMIN | NOSCRIPT | NO_ASYNC_LOADING)
            .complexity("O(1)")
            .summary("Rewrites the AOF in the background to make it as short as possible.")
            .run(this::rewriteInBackground),
        row("BGSAVE", -1, "server", "1.0.0", ADMIN | NOSCRIPT | NO_ASYNC_LOADING)
            .syntax("schedule=[SCHEDULE^3.2.2 | CANCEL^8.1.0]")
            .complexity("O(1)")
            .summary("Saves an RDB snapshot of all databases in the background.")
            .history("3.2.2", "option SCHEDULE")
            .history("8.1.0", "option CANCEL, of Valkey")
            .run(this::saveInBackground),
        row(
                "DISK.PURGE",
                1,
                "server",
                "0.1.0",
                ADMIN | NOSCRIPT | NO_ASYNC_LOADING | NO_MULTI | STALE)
            .complexity("O(N), N = keys of all databases, and events on the disk")
            .summary("Purges deleted data from the server's files, and replies when done.")
            .run((request, out) -> Offload.replyOk(request, out, purge::run)),
        row("LASTSAVE", 1, "server", "1.0.0", LOADING | STALE | FAST)
            .acl("admin", "dangerous")
            .tips("nondeterministic_output")
            .audit(AuditPolicy.NONE)
            .trait(CommandTrait.SAFE_FOR_HTTP_GET)
            .complexity("O(1)")
            .summary("Returns the Unix time of the last successful save.")
            .run((request, out) -> out.integer(persistence.rdbSaver().stats().lastSaveSeconds())),
        row("SAVE", 1, "server", "1.0.0", ADMIN | NOSCRIPT | NO_ASYNC_LOADING | NO_MULTI)
            .complexity("O(N), N = keys of all databases")
            .summary("Saves an RDB snapshot of all databases and replies when it is on disk.")
            .run(this::save));
  }

  private static final String RUNNING = "ERR Background save already in progress";

  private void rewriteInBackground(Request request, RespWriter out) {
    AofRewriter aofRewriter = persistence.durability().aofRewriter();
    if (aofRewriter.isRunning()) {
      out.error("ERR Background append only file rewriting already in progress");
    } else if (persistence.snapshots().isBusy() || request.session().isInTransaction()) {
      aofRewriter.schedule();
      out.simple("Background append only file rewriting scheduled");
    } else if (aofRewriter.rewriteInBackground()) {
      out.simple("Background append only file rewriting started");
    } else {
      out.error(
          "ERR Can't execute an AOF background rewriting. Please check the server logs for more"
              + " information.");
    }
  }

  private void saveInBackground(Request request, RespWriter out) {
    RdbSaver rdbSaver = persistence.rdbSaver();
    boolean schedules = request.argc() > 1;
    if (request.argc() == 2 && request.is(1, "cancel")) {
      cancel(rdbSaver, out);
    } else if (request.argc() > 2 || (schedules && !request.is(1, "schedule"))) {
      out.error(Errors.SYNTAX);
    } else if (rdbSaver.isRunning()) {
      out.error(RUNNING);
    } else if (request.session().isInTransaction()
        || (schedules && persistence.snapshots().isBusy())) {
      rdbSaver.schedule();
      out.simple("Background saving scheduled");
    } else if (rdbSaver.saveInBackground()) {
      out.simple("Background saving started");
    } else {
      out.error(
          "ERR Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE"
              + " in order to schedule a BGSAVE whenever possible.");
    }
  }

  private static void cancel(RdbSaver rdbSaver, RespWriter out) {
    if (rdbSaver.drop()) {
      out.simple("Background saving cancelled");
    } else if (rdbSaver.unschedule()) {
      out.simple("Scheduled background saving cancelled");
    } else {
      out.error("ERR Background saving is currently not in progress or scheduled");
    }
  }

  private void save(Request request, RespWriter out) {
    RdbSaver rdbSaver = persistence.rdbSaver();
    if (rdbSaver.isRunning()) {
      out.error(RUNNING);
    } else {
      Offload.run(request, out, rdbSaver::save, PersistenceCommands::reply);
    }
  }

  private static void reply(boolean worked, RespWriter out) {
    if (worked) {
      out.ok();
    } else {
      out.error("ERR");
    }
  }
}
