package io.hydrion.execution;

import io.hydrion.model.Command;
import io.hydrion.protocol.CommandBatch;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespDecoder;
import io.hydrion.protocol.RespWriter;
import io.hydrion.session.Session;
import io.hydrion.session.Sessions;
import org.jspecify.annotations.Nullable;

/**
 * Takes the commands of one read through the checks and runs them, in order, on the thread that
 * read them. Thread-safe.
 */
public final class Dispatcher {
  /** How often a command runs again after it has found no memory. */
  private static final int REPEATS_MAX = 3;

  private final Environment environment;
  private final Execution execution;
  private final Conditions conditions;
  private final Eviction eviction;
  private final Sessions sessions;
  private final Reclaimer reclaimer;
  private final Gate gate;

  public Dispatcher(
      Environment environment,
      Execution execution,
      Transactions transactions,
      Pause pause,
      Eviction eviction,
      Reclaimer reclaimer,
      Sessions sessions) {
    this.environment = environment;
    this.execution = execution;
    this.eviction = eviction;
    this.reclaimer = reclaimer;
    this.sessions = sessions;
    conditions = environment.conditions();
    gate = new Gate(environment, execution, transactions, pause, eviction, reclaimer);
  }

  /**
   * Runs the commands in a range of bytes and leaves their replies in the worker's writer.
   *
   * @return the offset of the first byte to keep: an incomplete command, or, when the session has
   *     been halted or its turn is over, the commands still to run
   */
  public int process(Session s, Worker w, byte[] a, int from, int end) {
    CommandBatch batch = w.batch();
    RespDecoder decoder = s.decoder();
    RespWriter out = w.out();
    out.setResp3(s.isResp3());
    if (!s.isAuthenticated()) {
      decoder.setAuthenticated(!environment.users().needLogin());
    }
    w.begin(s, end - from, a.length - end);
    eviction.makeRoom(w); // clients' buffers count too, and reads make them grow
    int at = from;
    long drained = out.drained();
    long changes = w.stats().dirty;
    try {
      while (at < end) {
        batch.clear();
        int most = s.isAuthenticated() ? CommandBatch.COMMANDS_MAX : 1;
        int next = decoder.decode(a, at, end, batch, most);
        int count = batch.count();
        if (count > 0) {
          w.prefetch().prepare(batch, s.database(), a);
        }
        for (int i = 0; i < count; i++) {
          run(s, w, a, i);
          if (w.longTurn() != null) {
            i = startLongTurn(s, w, a, i);
          }
          if (s.halt() != Session.Halt.NONE || w.isTurnOver()) {
            decoder.restore(a);
            decoder.reset();
            int start = i == 0 ? at : batch.end(i - 1);
            return s.halt() == Session.Halt.POSTPONED ? start : batch.end(i);
          }
        }
        at = next;
        String error = decoder.error();
        if (error != null) {
          out.error("ERR " + error);
          s.closeAfterReply();
          return end;
        }
        if (count < most && !decoder.endedEarly()) {
          break;
        }
      }
    } finally {
      if (w.request().session() == s && s.lastCommand() != w.running()) {
        s.setLastCommand(w.running());
      }
      if (sessions.isReplyBufferResizing()) {
        s.noteReplies(
            out.drained() - drained + out.length(), w.nowMillis(), sessions.replyPeakResetMs());
      }
      w.end();
      if (w.stats().dirty != changes) {
        reclaimer.assist(w, end - from);
      }
    }
    return at;
  }

  private void run(Session s, Worker w, byte[] a, int i) {
    Command command = w.prefetch().command(i);
    Request q = point(s, w, a, i, command);
    if (command != null
        && isUnrestricted(s, command, q)
        && execution.run(w, q, 0) == Execution.Outcome.DONE) {
      return;
    }
    RespWriter out = w.out();
    out.setMuted(s.beginReply());
    boolean asks = s.isAsking();
    runChecked(s, w, a, i, command);
    if (asks && !s.isInTransaction()) {
      s.setAsking(false); // it holds for one command or transaction
    }
    s.endReply();
    out.setMuted(false);
  }

  /**
   * Starts the long command that the client waits for, together with those that follow it in the
   * batch.
   *
   * @param i the position of the long command in the batch
   * @return the position of the last command that belongs to it
   */
  private int startLongTurn(Session s, Worker w, byte[] a, int i) {
    int last = i;
    while (last + 1 < w.batch().count() && joinsLongTurn(s, w, a, last + 1)) {
      last++;
    }
    LongCommands.Turn turn = w.longTurn();
    w.setLongTurn(null);
    if (turn != null) {
      turn.start();
    }
    return last;
  }

  private boolean joinsLongTurn(Session s, Worker w, byte[] a, int i) {
    Command command = w.prefetch().command(i);
    return command != null
        && isUnrestricted(s, command, point(s, w, a, i, command))
        && execution.joinLongTurn(w, w.request());
  }

  /** Whether a command needs none of the gate's checks. */
  private boolean isUnrestricted(Session s, Command command, Request q) {
    return (s.restrictions() | conditions.restrictions() | command.restrictions()) == 0
        && command.accepts(q.argc())
        && q.byteCount() <= Reclaimer.LARGE_BYTES
        && ((command.flags() & Gate.MAY_GROW) == 0 || eviction.isWithinLimit());
  }

  private static Request point(Session s, Worker w, byte[] a, int i, @Nullable Command command) {
    CommandBatch batch = w.batch();
    Request q = w.request();
    q.point(
        s,
        command == null ? Commandless.COMMAND : command,
        a,
        batch.offsets(),
        batch.lengths(),
        batch.first(i),
        batch.argc(i));
    q.pointHashes(w.prefetch().slots(), w.prefetch().hashes());
    return q;
  }

  /**
   * Runs a command that has to pass all checks, and repeats them if restrictions change before it
   * runs.
   */
  private void runChecked(Session s, Worker w, byte[] a, int i, @Nullable Command command) {
    int failures = 0;
    while (true) {
      Request q = point(s, w, a, i, command);
      int restrictions = conditions.restrictions();
      Command passed = gate.pass(s, w, q, command);
      if (passed == null) {
        return;
      }
      switch (execution.run(w, q, restrictions)) {
        case DONE -> {
          return;
        }
        case BUSY -> {
          gate.reject(s, w, passed, Errors.BUSY);
          return;
        }
        case NO_MEMORY -> {
          // A command may need several such allocations at once.
          if (++failures > REPEATS_MAX
              || !reclaimer.makeRoomOnHeap(
                  w, failures * (w.lackingBytes + Reclaimer.LARGE_BYTES))) {
            gate.reject(s, w, passed, Errors.OUT_OF_MEMORY);
            return;
          }
        }
        case CHECK_AGAIN -> {}
      }
    }
  }
}
