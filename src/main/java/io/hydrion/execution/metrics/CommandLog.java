package io.hydrion.execution.metrics;

import static io.hydrion.config.Directives.COMMANDLOG_LARGE_REPLY_MAX_LEN;
import static io.hydrion.config.Directives.COMMANDLOG_LARGE_REQUEST_MAX_LEN;
import static io.hydrion.config.Directives.COMMANDLOG_REPLY_LARGER_THAN;
import static io.hydrion.config.Directives.COMMANDLOG_REQUEST_LARGER_THAN;
import static io.hydrion.config.Directives.SLOWLOG_LOG_SLOWER_THAN;
import static io.hydrion.config.Directives.SLOWLOG_MAX_LEN;

import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * The latest commands whose duration, request size or reply size reached a threshold, newest first
 * (SLOWLOG, COMMANDLOG). Thread-safe.
 */
public final class CommandLog {
  /**
   * The quantity that a command log measures, with the directives for its threshold and maximum
   * length.
   */
  public enum Kind {
    /** The duration in microseconds: the slow log. */
    SLOW("slow", SLOWLOG_LOG_SLOWER_THAN, SLOWLOG_MAX_LEN),

    /** The length of the request in bytes. */
    LARGE_REQUEST(
        "large-request", COMMANDLOG_REQUEST_LARGER_THAN, COMMANDLOG_LARGE_REQUEST_MAX_LEN),

    /** The length of the reply in bytes. */
    LARGE_REPLY("large-reply", COMMANDLOG_REPLY_LARGER_THAN, COMMANDLOG_LARGE_REPLY_MAX_LEN);

    private final String label;
    private final Directive<Long> threshold;
    private final Directive<Long> most;

    Kind(String label, Directive<Long> threshold, Directive<Long> most) {
      this.label = label;
      this.threshold = threshold;
      this.most = most;
    }

    /** Returns this log's name in COMMANDLOG. */
    public String label() {
      return label;
    }
  }

  private static final int ARGUMENTS_MAX = 32;
  private static final int ARGUMENT_BYTES_MAX = 128;
  private static final int NAME_MAX = 1024;

  /** A logged command; {@code seconds} is when it ran, since the epoch. */
  public record Item(
      long id,
      long seconds,
      long value,
      List<byte[]> arguments,
      String address,
      String name,
      String user) {}

  private final Deque<Item> items = new ArrayDeque<>();
  private volatile long threshold;
  private long most;
  private long nextId;

  CommandLog(Settings settings, Kind kind) {
    settings.addListener(
        () -> configure(settings.get(kind.threshold), settings.get(kind.most)),
        kind.threshold,
        kind.most);
  }

  private synchronized void configure(long newThreshold, long newMost) {
    threshold = newThreshold;
    most = newMost;
    trim();
  }

  /**
   * Logs a command if its measured value reaches the threshold, dropping the oldest entry if the
   * log is full.
   */
  void add(Arguments command, Session by, long nowMillis, long value) {
    long least = threshold;
    // As in Redis, a log of length 0 consumes no IDs.
    if (least >= 0 && value >= least && most > 0) {
      add(arguments(command), by, nowMillis, value);
    }
  }

  private synchronized void add(List<byte[]> command, Session by, long nowMillis, long value) {
    String shown = Printable.abbreviate(by.labels().name(), NAME_MAX);
    items.addFirst(
        new Item(
            nextId++,
            nowMillis / 1000,
            value,
            command,
            by.address(),
            shown,
            by.auth().clientUser()));
    trim();
  }

  private void trim() {
    while (items.size() > most) {
      items.removeLast();
    }
  }

  private static List<byte[]> arguments(Arguments q) {
    List<byte[]> arguments = new ArrayList<>();
    int argc = q.argc();
    int shown = Math.min(argc, ARGUMENTS_MAX);
    for (int i = 0; i < shown; i++) {
      if (argc > shown && i == shown - 1) {
        arguments.add(Bytes.of("... (" + (argc - shown + 1) + " more arguments)"));
      } else {
        arguments.add(argument(q, i));
      }
    }
    return arguments;
  }

  private static byte[] argument(Arguments arguments, int i) {
    if (arguments.isRedacted(i)) {
      return Bytes.of("(redacted)");
    }
    int length = arguments.length(i);
    if (length <= ARGUMENT_BYTES_MAX) {
      return Buffers.copy(arguments.buffer(i), arguments.offset(i), length);
    }
    byte[] more = Bytes.of("... (" + (length - ARGUMENT_BYTES_MAX) + " more bytes)");
    byte[] cut = new byte[ARGUMENT_BYTES_MAX + more.length];
    Buffers.copy(arguments.buffer(i), arguments.offset(i), cut, 0, ARGUMENT_BYTES_MAX);
    System.arraycopy(more, 0, cut, ARGUMENT_BYTES_MAX, more.length);
    return cut;
  }

  /** The newest items; all of them when {@code most} is negative. */
  public synchronized List<Item> newest(long most) {
    return items.stream().limit(most < 0 ? Long.MAX_VALUE : most).toList();
  }

  public synchronized int size() {
    return items.size();
  }

  public synchronized void clear() {
    items.clear();
  }
}
