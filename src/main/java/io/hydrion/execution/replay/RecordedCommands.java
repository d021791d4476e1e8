package io.hydrion.execution.replay;

import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Worker;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.CommandBatch;
import io.hydrion.protocol.RespDecoder;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.util.Bytes;
import java.io.IOException;

/**
 * Reads commands that have already run elsewhere: those of an append log or of a primary. They have
 * their original names, whatever rename-command says. Belongs to one thread.
 */
public final class RecordedCommands {
  private static final int QUOTED_MAX = 128;

  private final ServerContext context;
  private final Worker worker;
  private final Session session;
  private final RespDecoder decoder;

  /** Receives the decoded commands in order. */
  public interface Target {
    /**
     * Runs a command.
     *
     * @param end the buffer offset just after the command
     */
    void run(Request request, int end) throws IOException;

    /** Called for a command that does not exist here or does not take such arguments. */
    void refuse(String why) throws IOException;

    /** Called for a command that does not exist on this server. Defaults to {@link #refuse}. */
    default void refuseUnknown(String why) throws IOException {
      refuse(why);
    }
  }

  public RecordedCommands(ServerContext context, Worker worker, Session session) {
    decoder = session.decoder();
    this.context = context;
    this.worker = worker;
    this.session = session;
  }

  /**
   * Passes all complete commands in a byte range to the target.
   *
   * @return the offset after the last complete command. The remaining bytes must be passed again,
   *     unless the session's decoder reports a protocol error.
   */
  public int read(byte[] a, int from, int end, Target target) throws IOException {
    CommandBatch batch = worker.batch();
    int at = from;
    while (at < end) {
      batch.clear();
      boolean isAlone = decoder.hasDetached();
      int next = decoder.decode(a, at, end, batch, isAlone ? 1 : CommandBatch.COMMANDS_MAX);
      if (!isAlone) {
        worker.prefetch().prepare(batch, session.database(), a);
      }
      for (int i = 0; i < batch.count(); i++) {
        run(a, i, target);
      }
      if (isAlone && batch.count() > 0) {
        worker.request().forgetDetached();
        decoder.releaseDetached();
      }
      if (next == at) {
        break;
      }
      at = next;
    }
    return at;
  }

  private void run(byte[] a, int i, Target target) throws IOException {
    CommandBatch batch = worker.batch();
    int first = batch.first(i);
    int name = batch.offsets()[first];
    int nameLength = batch.lengths()[first];
    CommandSpec row = context.commands().findOriginal(a, name, nameLength);
    if (row == null) {
      String cut = Bytes.string(a, name, Math.min(nameLength, QUOTED_MAX));
      target.refuseUnknown("Unknown command '" + cut + "'");
      return;
    }
    Request request = worker.request();
    request.point(session, row, a, batch.offsets(), batch.lengths(), first, batch.argc(i));
    if (decoder.hasDetached()) {
      request.pointDetached(decoder);
    } else if (row == worker.prefetch().command(i)) {
      request.pointHashes(worker.prefetch().slots(), worker.prefetch().hashes());
    }
    CommandSpec command = request.resolve(row);
    if (command == null || !command.accepts(request.argc())) {
      target.refuse("Wrong arguments of '" + row.name() + "'");
    } else {
      target.run(request, batch.end(i));
    }
  }
}
