package io.hydrion.cluster.migration;

import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Worker;
import io.hydrion.execution.replay.RecordedCommands;
import io.hydrion.execution.session.NoOutput;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.memory.Heap;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.util.BitSet;
import java.util.Set;

/**
 * Forwards the commands in the replication stream that affect the given slots. MULTI and EXEC are
 * dropped, because no client sees the slots on the target before the migration completes. Belongs
 * to one thread.
 */
final class SlotFilter implements RecordedCommands.Target {
  private static final int KEPT_MAX = 1 << 20;

  /** Commands that flush or swap databases, after which the keys must be copied again. */
  private static final Set<String> FLUSH_OR_SWAP_COMMANDS = Set.of("flushall", "flushdb", "swapdb");

  private final BitSet slots;
  private final Disk.Output out;
  private final Worker worker;
  private final Session session;
  private final RecordedCommands commands;
  private byte[] buffer = new byte[64 * 1024];
  private int end;

  /** The buffer offset at which the next command begins. */
  private int next;

  /**
   * The database currently selected in the replication stream, which always has a SELECT first
   * after a snapshot.
   */
  private long database;

  /** The database currently selected in the forwarded commands; negative if unknown. */
  private long sentDatabase = -1;

  SlotFilter(ServerContext context, BitSet slots, Disk.Output out) {
    this.slots = slots;
    this.out = out;
    worker = Worker.replaying(context);
    session = new Session(0, new NoOutput(), SessionAddresses.NONE, context.clock().millis());
    session.decoder().setAuthenticated(true);
    session.decoder().setBulkLengthMax(Integer.MAX_VALUE);
    commands = new RecordedCommands(context, worker, session);
  }

  /**
   * Processes the next bytes of the replication stream.
   *
   * @throws IOException if they cannot be forwarded, or a database has been flushed
   */
  void take(byte[] bytes) throws IOException {
    if (buffer.length - end < bytes.length) {
      grow((long) end + bytes.length);
    }
    System.arraycopy(bytes, 0, buffer, end, bytes.length);
    end += bytes.length;
    next = 0;
    int rest = commands.read(buffer, 0, end, this);
    String error = session.decoder().error();
    if (error != null) {
      throw new IOException("the replication stream contains an invalid command: " + error);
    }
    System.arraycopy(buffer, rest, buffer, 0, end - rest);
    end -= rest;
    if (end == 0 && buffer.length > KEPT_MAX) {
      buffer = Bytes.EMPTY;
    }
  }

  private void grow(long needed) throws IOException {
    long wanted = session.decoder().bufferLength(0, needed);
    byte[] larger = wanted > Integer.MAX_VALUE - 128 ? null : Heap.tryBytes((int) wanted);
    if (larger == null) {
      throw new IOException("the heap is too full for a change of " + needed + " bytes or more");
    }
    System.arraycopy(buffer, 0, larger, 0, end);
    buffer = larger;
  }

  @Override
  public void run(Request request, int after) throws IOException {
    int from = next;
    next = after;
    if (FLUSH_OR_SWAP_COMMANDS.contains(request.command().name())) {
      throw new IOException("all keys have been replaced or deleted");
    } else if (request.command().name().equals("select")) {
      database = request.longAt(1);
    }
    boolean[] isWanted = {false};
    request.route((each, i) -> isWanted[0] |= slots.get(each.slot(i)));
    if (isWanted[0] && !request.command().has(CommandFlags.PUBSUB)) {
      if (sentDatabase != database) {
        sentDatabase = database;
        byte[] select = RespWriter.command("SELECT", Long.toString(database));
        out.write(select, 0, select.length);
      }
      out.write(buffer, from, after - from);
    }
  }

  @Override
  public void refuse(String why) throws IOException {
    throw new IOException(why);
  }

  void close() {
    worker.retire();
  }
}
