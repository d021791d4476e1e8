package io.hydrion.security.audit;

import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Tells the server's log for which client a thread works. Unlike with Log4j's ThreadContext, the
 * client is described only when a line is written.
 */
public final class LogTags {
  /** A client. */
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

  /** Runs a task for a client. */
  public static void run(Source client, Runnable task) {
    Source former = swap(client);
    try {
      task.run();
    } finally {
      swap(former);
    }
  }

  /** Passes on the fields of this thread's client, if it has one. */
  public static void describe(BiConsumer<String, String> out) {
    Source client = CURRENT.get();
    if (client != null) {
      client.actor().describe(out);
    }
  }
}
