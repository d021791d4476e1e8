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

  private static final ThreadLocal<@Nullable Source> CURRENT = new ThreadLocal<>();

  private LogTags() {}

  /** Sets the client of this thread; returns the former one, which the caller must set again. */
  public static @Nullable Source swap(@Nullable Source client) {
    Source former = CURRENT.get();
    CURRENT.set(client);
    return former;
  }

  /** The client of this thread; null when it has none. */
  public static @Nullable Source current() {
    return CURRENT.get();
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
    Source client = CURRENT.get();
    if (client != null) {
      client.actor().describe(out);
    }
  }
}
