package io.hydrion.execution.replay;

import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Worker;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.ReplyTooLargeException;
import io.hydrion.protocol.RespDecoder;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.store.ShardLocks;
import java.io.IOException;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Consecutive commands from the primary that several threads apply at once, each to its own shards.
 * Belongs to the thread that applies the replication stream.
 */
public final class ParallelBatch {
  /*
   * Commands are split by shard into lanes. The replication thread locks all shards of the batch,
   * and lends each lock to the thread that runs the shard's lane. It releases them when all lanes
   * are done, and logs their effects as one record. So clients, snapshots and the append log see
   * the whole batch or none of it.
   *
   * The replication thread itself runs every lane that no other thread has started, so it never
   * waits for a thread to wake up.
   */

  /**
   * The maximum number of parallel lanes. One thread splits the replication stream, and it cannot
   * keep more threads busy.
   */
  private static final int LANES_MAX = 8;

  /**
   * Batches below this size run on one thread, since they finish before another thread could wake
   * up.
   */
  private static final int SHARED_BYTES_MIN = 8 * 1024;

  /**
   * Commands above this size are not run in parallel, since copying one to another thread's queue
   * costs as much as running it.
   */
  private static final int COMMAND_BYTES_MAX = 16 * 1024;

  private static final int IDLE_SECONDS = 10;

  private final ServerContext context;
  private final CommandExecutor executor;
  private final Session session;
  private final Lane[] lanes;
  private final ThreadPoolExecutor threads;
  private final Semaphore finished = new Semaphore(0);
  private long shards;
  private int length;

  /**
   * The number of lock stripes when the batch began. Shards that share a lock are assigned to the
   * same lane.
   */
  private int stripes;

  /** Creates an empty batch. The server must have at least two I/O threads. */
  ParallelBatch(
      ServerContext context,
      CommandExecutor executor,
      Session session,
      Supplier<Worker> newWorker) {
    this.context = context;
    this.executor = executor;
    this.session = session;
    lanes = new Lane[Math.min(context.settings().ioThreads(), LANES_MAX)];
    for (int i = 0; i < lanes.length; i++) {
      lanes[i] = new Lane(newWorker.get());
    }
    threads =
        new ThreadPoolExecutor(
            lanes.length - 1,
            lanes.length - 1,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new ArrayBlockingQueue<>(lanes.length),
            Thread.ofPlatform().name("hydrion-replica-", 1).daemon().factory(),
            new ThreadPoolExecutor.DiscardPolicy());
    threads.allowCoreThreadTimeOut(true);
  }

  /**
   * Adds a command if it writes to a single shard, and there is space; otherwise returns false.
   *
   * @param a holds the command as it was received
   */
  boolean add(Request request, byte[] a, int off, int len) {
    CommandSpec command = request.command();
    if (len > COMMAND_BYTES_MAX
        // An inline command cannot be parsed again by another thread, because decoding has modified
        // its bytes.
        || a[off] != '*'
        || !command.has(CommandFlags.WRITE)
        || request.hasFlag(
            CommandFlags.UNDECLARED_KEYS
                // A command that follows links between keys may need a second shard, if an earlier
                // command in the batch creates such a link.
                | CommandFlags.FOLLOWS_LINKS
                | CommandFlags.LONG
                | CommandFlags.BLOCKING
                | CommandFlags.ALL_SHARDS)) {
      return false;
    }
    long needed =
        command.hasOneKey() ? 1L << request.locks().shardOfKey(1) : request.locks().shardSet();
    if (Long.bitCount(needed) != 1) {
      return false;
    }
    ShardLocks locks = context.keyspace().locks();
    stripes = shards == 0 ? locks.stripes() : stripes;
    Lane lane = lanes[locks.stripeOf(Long.numberOfTrailingZeros(needed), stripes) % lanes.length];
    try {
      lane.input.raw(a, off, len);
    } catch (ReplyTooLargeException full) {
      return false;
    }
    lane.ownShards |= needed;
    shards |= needed;
    length += len;
    return true;
  }

  /** The shards that the commands write to. */
  public long shards() {
    return shards;
  }

  /** The length of all commands in bytes. */
  int length() {
    return length;
  }

  /**
   * Runs the commands and empties the batch.
   *
   * @param owner holds the locks of {@link #shards}, and receives the effects and changes
   * @throws IllegalStateException if only some of the commands have run
   */
  public void run(Worker owner) {
    boolean mayShareLocks = stripes != context.keyspace().locks().stripes();
    int pending = 0;
    for (Lane lane : lanes) {
      if (lane.ownShards != 0) {
        if (mayShareLocks) {
          run(lane);
        } else {
          lane.isPending.set(true);
        }
        pending++;
      }
    }
    try {
      for (int i = 1; i < pending && length >= SHARED_BYTES_MIN; i++) {
        threads.execute(this::runPending);
      }
    } finally {
      runPending();
      finished.acquireUninterruptibly(pending);
      context.keyspace().locks().takeOver(shards);
    }
    for (Lane lane : lanes) {
      if (lane.failure != null) {
        throw new IllegalStateException("a batch was applied in part", lane.failure);
      }
      owner.effects().takeOver(lane.worker.effects());
      owner.changes().takeOver(lane.worker.changes());
      // Drop the worker's references to stored values, so that they do not keep freed slabs in
      // memory until the next batch.
      lane.worker.forgetValues();
      lane.input.clear();
      lane.ownShards = 0;
    }
    shards = 0;
    length = 0;
  }

  private void runPending() {
    for (Lane lane : lanes) {
      if (lane.isPending.compareAndSet(true, false)) {
        run(lane);
      }
    }
  }

  private void run(Lane lane) {
    try {
      lane.apply();
    } catch (IOException | RuntimeException | Error e) {
      lane.failure = e;
    } finally {
      finished.release();
    }
  }

  /** Stops the parallel replay threads and retires their workers. */
  void close() {
    threads.close();
    for (Lane lane : lanes) {
      lane.worker.retire();
    }
  }

  /** The commands for some of the shards, in the primary's order. */
  private final class Lane implements RecordedCommands.Target {
    final RespWriter input = new RespWriter();
    final AtomicBoolean isPending = new AtomicBoolean();
    final Worker worker;
    final RecordedCommands commands;
    long ownShards;
    @Nullable Throwable failure;

    Lane(Worker worker) {
      this.worker = worker;
      worker.effects().collect();
      commands = new RecordedCommands(context, worker, session, new RespDecoder());
    }

    void apply() throws IOException {
      context.keyspace().locks().takeOver(ownShards);
      worker.begin(session, input.length(), 0);
      try {
        worker.out().setMuted(true);
        worker.locks().awaitAll(ownShards);
        if (commands.read(input.bytes(), 0, input.length(), this) < input.length()) {
          refuse("a command cannot be decoded");
        }
      } finally {
        session.activity().addCommands(worker.commandsInBatch());
        worker.end();
      }
    }

    @Override
    public void run(Request request, int end) {
      executor.runLocked(worker, request);
    }

    @Override
    public void refuse(String why) throws IOException {
      throw new IOException(why);
    }
  }
}
