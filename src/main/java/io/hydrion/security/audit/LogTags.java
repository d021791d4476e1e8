package io.hydrion.security.audit;

import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Tracks which client the current thread is serving, so that server log lines can name it. Unlike
 * with Log4j's ThreadContext, the client's description is built only when a line is written.
 */
public final class LogTags {
  /** Supplies a client's identity for log lines. */
  public interface Source {
    Actor actor();
  }

  /** Holds the client of one thread. A caller that keeps it saves the thread-local lookups. */
  public static final class Holder {
    private final long threadId = Thread.currentThread().threadId();
    private @Nullable Source client;

    private Holder() {}

    public boolean isOfCurrentThread() {
      return threadId == Thread.currentThread().threadId();
    }

    /** Sets the client; returns the former one, which the caller must set again. */
    public @Nullable Source swap(@Nullable Source next) {
      Source former = client;
      client = next;
      return former;
    }
  }

  private static final ThreadLocal<Holder> CURRENT = ThreadLocal.withInitial(Holder::new);

  private LogTags() {}

  /** Returns the calling thread's holder, which no other thread may change. */
  public static Holder holder() {
    return CURRENT.get();
  }

  /** Sets the client of this thread; returns the former one, which the caller must set again. */
  public static @Nullable Source swap(@Nullable Source client) {
    return holder().swap(client);
  }

  /** The client of this thread; null when it has none. */
  public static @Nullable Source current() {
    return holder().client;
  }

  /** Runs a task with its log lines attributed to the given client. */
  public static void run(Source client, Runnable task) {
    Source former = swap(client);
    try {
      task.run();
    } finally {
      swap(former);
    }
  }

  /** Passes the log fields of the client that this thread is serving, if any, to {@code out}. */
  public static void describe(BiConsumer<String, String> out) {
    Source client = current();
    if (client != null) {
      client.actor().describe(out);
    }
  }
}
