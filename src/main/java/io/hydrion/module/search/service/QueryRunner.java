package io.hydrion.module.search.service;

import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.FanOut;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.Reservation;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.search.aggregate.Datum;
import io.hydrion.module.search.aggregate.RowCodec;
import io.hydrion.module.search.service.QueryCall.Place;
import io.hydrion.module.search.service.QueryCall.Restart;
import io.hydrion.module.search.service.QueryJob.Reply;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs the commands that read an index. A query begins on its event loop; if it turns out to be
 * long, it begins again in the background. That is cheap and safe, since it changes nothing.
 * Thread-safe.
 */
final class QueryRunner {
  /** What a word takes as a string besides its bytes. */
  private static final int WORD_BYTES = 48;

  private final ModuleContext context;
  private final ServerContext server;
  private final Indexes indexes;

  /** Half of the cores may work on long queries; the others stay free for short commands. */
  private final Semaphore turns =
      new Semaphore(Math.max(2, Runtime.getRuntime().availableProcessors() / 2), true);

  QueryRunner(ModuleContext context, Indexes indexes) {
    this.context = context;
    this.indexes = indexes;
    server = context.server();
  }

  /** The first so many arguments, which are reserved until the command ends. */
  static List<String> words(Request request, int count) {
    request.memory().reserve(request.byteCount() + (long) WORD_BYTES * count);
    List<String> words = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      words.add(request.text(i));
    }
    return words;
  }

  /** The index that the first argument names, if the user may read it. */
  LiveIndex index(Request request) {
    String name = request.text(1);
    if (indexes.find(request, name, false) instanceof Indexes.Registration found) {
      return found.require();
    }
    throw request.command().name().equals("ft.info")
        ? IndexCatalog.noSuchIndex(name)
        : new CommandError("No such index " + Printable.abbreviate(name, 200));
  }

  /** The handler of a command that covers all shards of a cluster. */
  CommandHandler onAllShards(Function<QueryCall, QueryJob> parser) {
    return (request, out) -> run(request, out, parser, context.cluster());
  }

  /** The handler of one that needs only the definition. */
  CommandHandler onThisNode(Function<QueryCall, Reply> task) {
    return (request, out) -> {
      LiveIndex live = index(request);
      List<String> words = words(request, request.argc());
      start(
          request,
          out,
          () -> new QueryCall(server, live, words, turns, null),
          task,
          true,
          onThisNode(task));
    };
  }

  private void run(
      Request request,
      RespWriter out,
      Function<QueryCall, QueryJob> parser,
      @Nullable Cluster cluster) {
    FanOut.Part part = cluster == null ? null : FanOut.part(request, cluster);
    LiveIndex live = index(request);
    live.uses().add(request.isRetry() ? 0 : 1);
    List<String> words = words(request, part == null ? request.argc() : part.argc());
    FanOut fanOut =
        cluster == null || part != null || FanOut.isNeedless(request, cluster)
            ? null
            : new FanOut(cluster, request);
    Function<QueryCall, Reply> task =
        call -> {
          QueryJob job = parser.apply(call);
          if (part != null) {
            return answer(job.part(), part);
          }
          return fanOut == null ? job.whole() : job.finish(gather(job, fanOut, call));
        };
    start(
        request,
        out,
        () -> new QueryCall(server, live, words, turns, part),
        task,
        fanOut == null,
        onAllShards(parser));
  }

  /**
   * Runs a task where it belongs.
   *
   * @param again runs the whole command anew
   */
  void start(
      Request request,
      RespWriter out,
      Supplier<QueryCall> calls,
      Function<QueryCall, Reply> task,
      boolean mayBeBrief,
      CommandHandler again) {
    AtomicBoolean isKept = new AtomicBoolean();
    if (mayBeBrief || !request.mayBlock()) {
      QueryCall call = calls.get();
      try {
        call.begin(request, request.mayBlock() ? Place.EVENT_LOOP : Place.NESTED);
        isKept.set(write(task.apply(call), request, out));
        return;
      } catch (Restart restart) {
        if (restart.needsNewIndex) {
          again.handle(request, out);
          return;
        }
      } finally {
        closeUnless(isKept, call);
      }
    }
    request.memory().reserveToWait();
    QueryCall call = calls.get();
    call.begin(request, Place.BACKGROUND);
    FutureTask<Reply> result = new FutureTask<>(() -> task.apply(call));
    CommandHandler finish =
        (later, to) -> {
          if (result.state() == Future.State.SUCCESS) {
            isKept.set(write(result.resultNow(), later, to));
          } else if (result.exceptionNow() instanceof Restart) {
            again.handle(later, to);
          } else {
            Throwable cause = result.exceptionNow();
            throw cause instanceof RuntimeException e ? e : new IllegalStateException(cause);
          }
        };
    Runnable work =
        () -> {
          result.run();
          call.endTurn();
        };
    request.suspension().await(work, finish, () -> closeUnless(isKept, call));
  }

  /** Returns whether a cursor keeps the call. */
  private boolean write(Reply reply, Request request, RespWriter out) {
    if (!(reply.cursor() instanceof SearchCursors.Cursor cursor)) {
      reply.writeTo(out);
      return false;
    }
    indexes.cursors().admit(cursor, request.session().user());
    reply.writeTo(out);
    indexes.cursors().pause(cursor);
    return true;
  }

  private static void closeUnless(AtomicBoolean isKept, QueryCall call) {
    if (!isKept.get()) {
      call.close();
    }
  }

  // ---- clusters

  /** The rows of a part: for each, its width and its bytes. */
  private static Reply answer(List<Datum[]> rows, FanOut.Part part) {
    part.confirm();
    return out -> {
      out.array(2L * rows.size());
      for (Datum[] row : rows) {
        out.integer(row.length);
        out.bulk(RowCodec.encode(row));
      }
    };
  }

  private List<List<Datum[]>> gather(QueryJob job, FanOut fanOut, QueryCall call) {
    List<byte[]> command =
        Stream.concat(call.words.stream(), job.defaults().stream()).map(Bytes::of).toList();
    List<List<Datum[]>> parts = new ArrayList<>();
    try (Reservation memory = server.budget().work().reservation(MemoryBudget.Part.QUERIES)) {
      List<byte[]> replies = new ArrayList<>();
      call.prepare(() -> replies.addAll(fanOut.run(command, memory, call::checkTime)));
      call.takeTurn();
      for (byte[] reply : replies) {
        call.work.reserve(4L * reply.length);
        parts.add(rows(reply, call.work::reserve));
        call.work.release(4L * reply.length);
      }
    }
    return parts;
  }

  /**
   * Reads what {@link #answer} has written.
   *
   * @param memory is told the size of each row
   */
  static List<Datum[]> rows(byte[] reply, LongConsumer memory) {
    List<?> items = (List<?>) requireNonNull(new RespReader(reply, reply.length).next());
    List<Datum[]> rows = new ArrayList<>();
    for (int i = 0; i < items.size(); i += 2) {
      rows.add(
          RowCodec.decode(
              ByteBuffer.wrap((byte[]) items.get(i + 1)), ((Long) items.get(i)).intValue()));
      memory.accept(Datum.heapBytes(Arrays.asList(rows.getLast())));
    }
    return rows;
  }
}
