package io.hydrion.module.search.service;

import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.FanOut;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.execution.context.ServerData;
import io.hydrion.execution.context.ServerEnvironment;
import io.hydrion.execution.query.Cursors;
import io.hydrion.execution.query.QueryRunner;
import io.hydrion.memory.BudgetException;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.search.aggregate.RowCodec;
import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.service.QueryJob.Reply;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import io.hydrion.security.acl.KeyPermission;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Passes the commands that read an index to the {@link QueryRunner}. Thread-safe. */
final class IndexQueries {
  /** The heap overhead in bytes of holding one argument as a String. */
  private static final int ARGUMENT_BYTES = 48;

  /**
   * The work limit for running a query on an event loop, in budget steps: about half a millisecond.
   */
  private static final long INLINE_STEPS = 50_000;

  private final ModuleContext context;
  private final ServerEnvironment environment;
  private final ServerData data;
  private final Indexes indexes;

  IndexQueries(ModuleContext context, Indexes indexes) {
    this.context = context;
    this.indexes = indexes;
    environment = context.environment();
    data = context.data();
  }

  /**
   * Returns the first {@code count} arguments as strings, and reserves their memory until the
   * command ends.
   */
  static List<String> words(Request request, int count) {
    request.budget().reserve(argumentBytes(request));
    List<String> words = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      words.add(request.text(i));
    }
    return words;
  }

  private static long argumentBytes(Request request) {
    return request.byteCount() + (long) ARGUMENT_BYTES * request.argc();
  }

  /** The index that the first argument names, if the user may read it. */
  LiveIndex index(Request request) {
    return index(request, IndexQueries::noSuchIndex);
  }

  private LiveIndex index(Request request, Function<String, CommandError> ifMissing) {
    String name = request.text(1);
    Indexes.Registration found = indexes.find(request, name, false);
    if (found != null) {
      return found.require();
    }
    throw ifMissing.apply(name);
  }

  private static CommandError noSuchIndex(String name) {
    // Client frameworks detect a missing index by either Redis 8's error message or the older one,
    // so the message contains both.
    return new CommandError("No such index " + IndexCatalog.noSuchIndex(name).getMessage());
  }

  /** Creates the handler for a search command that fans out to all cluster shards. */
  CommandHandler onAllShards(Function<QueryCall, QueryJob> parser) {
    return onAllShards(parser, IndexQueries::noSuchIndex);
  }

  /** Like {@link #onAllShards(Function)}, with the command's own error for an unknown index. */
  CommandHandler onAllShards(
      Function<QueryCall, QueryJob> parser, Function<String, CommandError> ifMissing) {
    return onAllShards(parser, ifMissing, false);
  }

  /**
   * @param isIsolated whether the query holds the locks of all shards while it runs
   */
  private CommandHandler onAllShards(
      Function<QueryCall, QueryJob> parser,
      Function<String, CommandError> ifMissing,
      boolean isIsolated) {
    return (request, out) -> {
      Cluster cluster = context.cluster();
      FanOut.Part part = cluster == null ? null : FanOut.part(request, cluster);
      LiveIndex live = index(request, ifMissing);
      live.uses().add(request.suspension().isRetry() || isIsolated ? 0 : 1);
      FanOut fanOut =
          cluster == null || part != null || FanOut.canRunLocally(request, cluster)
              ? null
              : new FanOut(cluster, request);
      Function<QueryCall, Reply> task =
          call -> {
            QueryJob job = parser.apply(call);
            if (part != null) {
              return answer(job.part(), part, call);
            }
            return fanOut == null ? job.whole() : job.finish(gather(job, fanOut, call));
          };
      CommandHandler isolated =
          isIsolated && fanOut == null ? null : onAllShards(parser, ifMissing, true);
      run(request, out, live, part, fanOut == null, task, onAllShards(parser, ifMissing), isolated);
    };
  }

  /**
   * Creates the handler for a search command that runs locally, because it needs only the index
   * definition.
   */
  CommandHandler onThisNode(Function<QueryCall, Reply> task) {
    return (request, out) -> {
      CommandHandler again = onThisNode(task);
      run(request, out, index(request), null, true, task, again, again);
    };
  }

  private void run(
      Request request,
      RespWriter out,
      LiveIndex live,
      FanOut.@Nullable Part part,
      boolean mayBeShort,
      Function<QueryCall, Reply> task,
      CommandHandler again,
      @Nullable CommandHandler isolated) {
    List<String> words = words(request, part == null ? request.argc() : part.argc());
    KeyPermission readable = Authorization.keys(request, false);
    long argumentBytes = argumentBytes(request);
    long now = request.now();
    context
        .queries()
        .reply(
            request,
            out,
            mayBeShort && isolated != null ? INLINE_STEPS : 0,
            (query, to) -> {
              QueryCall call =
                  new QueryCall(
                      environment, data, live, words, readable, query, part, again, isolated);
              call.begin(query, request, now, again);
              data.keyspace()
                  .underLocks(
                      isolated == null ? data.keyspace().allShards() : 0,
                      () -> reply(() -> task.apply(call), call, argumentBytes, to));
            });
  }

  /**
   * Replies with the next page of a cursor. Unlike other queries, a cursor read is never restarted,
   * because it consumes rows.
   */
  void read(
      Request request,
      RespWriter out,
      Cursors.Taken<SearchCursor> taken,
      long count,
      CommandHandler again) {
    SearchCursor cursor = taken.cursor();
    long now = request.now();
    QueryRunner.Task task =
        (query, to) -> {
          cursor.call.begin(query, request, now, again);
          reply(() -> cursor.read(count), cursor.call, 0, to);
        };
    context.queries().reply(request, out, taken.budget(), 0, task, () -> {});
  }

  /**
   * Runs a query and writes its reply.
   *
   * @param parsedBytes the estimated heap size of the parsed arguments, which a cursor may retain
   */
  private static void reply(
      Supplier<Reply> compute, QueryCall call, long parsedBytes, RespWriter out) {
    try {
      call.budget.reserve(parsedBytes);
      compute.get().writeTo(out);
    } catch (BudgetException e) {
      throw e.reason() == BudgetException.Reason.TIMEOUT
          ? new CommandError(QueryCall.TIMED_OUT)
          : e;
    } finally {
      call.releaseVectors();
    }
  }

  // ---- clusters

  /**
   * Encodes this node's result rows for the coordinating node, each as its value count followed by
   * its bytes.
   */
  private static Reply answer(List<SearchValue[]> rows, FanOut.Part part, QueryCall call) {
    part.confirm();
    return out -> {
      out.array(2L * rows.size());
      for (SearchValue[] row : rows) {
        call.budget.spend(10L * row.length);
        out.integer(row.length);
        out.bulk(RowCodec.encode(row));
      }
    };
  }

  private List<List<SearchValue[]>> gather(QueryJob job, FanOut fanOut, QueryCall call) {
    List<byte[]> command =
        Stream.concat(call.words.stream(), job.defaults().stream()).map(Bytes::of).toList();
    List<List<SearchValue[]>> parts = new ArrayList<>();
    List<byte[]> replies = new ArrayList<>();
    call.prepare(() -> replies.addAll(fanOut.run(command, call.budget)));
    while (!replies.isEmpty()) {
      byte[] reply = replies.removeFirst();
      call.budget.reserve(4L * reply.length);
      parts.add(rows(reply, call.budget::reserve));
      call.budget.release(5L * reply.length);
    }
    return parts;
  }

  /**
   * Decodes the result rows that another node wrote with {@link #answer}.
   *
   * @param memory receives the heap size of each row
   */
  static List<SearchValue[]> rows(byte[] reply, LongConsumer memory) {
    List<?> items = (List<?>) requireNonNull(new RespReader(reply, reply.length).next());
    List<SearchValue[]> rows = new ArrayList<>();
    for (int i = 0; i < items.size(); i += 2) {
      rows.add(
          RowCodec.decode(
              ByteBuffer.wrap((byte[]) items.get(i + 1)), ((Long) items.get(i)).intValue()));
      memory.accept(SearchValue.heapBytes(Arrays.asList(rows.getLast())));
    }
    return rows;
  }
}
