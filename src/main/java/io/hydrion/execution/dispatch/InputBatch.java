package io.hydrion.execution.dispatch;

import static java.util.Objects.requireNonNull;

import io.hydrion.execution.Worker;
import io.hydrion.protocol.CommandBatch;
import io.hydrion.protocol.RespDecoder;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The input that one thread has read from several clients, and has not run yet. It gives clients
 * that send one command at a time the savings of a pipeline: their keys are prefetched together,
 * and their writes take the journal's lock once. Confined to that thread.
 */
public final class InputBatch {
  /** The most reads in a batch. More would not overlap more cache misses. */
  public static final int READS_MAX = 32;

  /** A batch is full with this much input, so that it stays in the processor's cache. */
  private static final int FULL_BYTES = 16 * 1024;

  /** The sender of some input. */
  public interface Client {
    /**
     * Runs the commands of one read, and handles their failures. The array is valid only during the
     * call.
     */
    void runInput(byte[] bytes, int from, int to);
  }

  private final Worker worker;
  private final @Nullable Client[] clients = new Client[READS_MAX];
  private final int[] databases = new int[READS_MAX];
  private final int[] starts = new int[READS_MAX + 1];

  /** Finds the keys to prefetch, without changing the state of any client's own decoder. */
  private final RespDecoder lookahead = new RespDecoder();

  private byte[] bytes = new byte[2 * FULL_BYTES];
  private int count;
  private boolean isRunning;

  public InputBatch(Worker worker) {
    this.worker = worker;
  }

  /**
   * Adds a read that begins with a command. The batch must not be {@linkplain #isFull full}.
   *
   * @param database the client's selected database
   * @return the offset in {@link #bytes} to which the caller must copy the input
   */
  public int add(Client client, int database, int length) {
    assert !isRunning && !isFull();
    int start = starts[count];
    if (bytes.length - start < length) {
      bytes = Arrays.copyOf(bytes, FULL_BYTES + length);
    }
    clients[count] = client;
    databases[count] = database;
    starts[++count] = start + length;
    return start;
  }

  /** Returns the array with the input, which {@link #add} may replace. */
  public byte[] bytes() {
    return bytes;
  }

  public boolean isFull() {
    return count == READS_MAX || starts[count] >= FULL_BYTES;
  }

  /** Runs the input in the order in which it was read, and empties the batch. */
  public void run() {
    if (count == 0 || isRunning) {
      return;
    }
    isRunning = true;
    worker.appender().beginBatch();
    try {
      if (count > 1) {
        prefetch();
        worker.appender().beginStaging();
      }
      for (int i = 0; i < count; i++) {
        requireNonNull(clients[i]).runInput(bytes, starts[i], starts[i + 1]);
      }
    } finally {
      Arrays.fill(clients, 0, count, null);
      count = 0;
      worker.batch().clear();
      isRunning = false;
      worker.appender().endBatch();
    }
  }

  /** Prefetches the keys of each read's first command, for one database at a time. */
  private void prefetch() {
    CommandBatch commands = worker.batch();
    for (long left = (1L << count) - 1; left != 0; ) {
      int first = Long.numberOfTrailingZeros(left);
      commands.clear();
      for (int i = first; i < count; i++) {
        if (databases[i] == databases[first]) {
          left &= ~(1L << i);
          lookahead.peek(bytes, starts[i], starts[i + 1], commands);
        }
      }
      worker.prefetch().prepare(commands, databases[first], bytes);
    }
    commands.keepForReuse(bytes);
  }
}
