package io.hydrion.execution.metrics;

import io.hydrion.execution.pubsub.MessageSender;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.Heap;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.util.Bytes;
import io.hydrion.util.time.Clock;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/** The clients in MONITOR mode. Thread-safe. */
public final class Monitors {
  /** Commands shorter than this, in bytes, are shown without a check of free memory. */
  private static final int LARGE = 256 * 1024;

  /** How many arguments are shown of a command that does not fit into memory. */
  private static final int CUT_ARGUMENTS = 32;

  private static final int CUT_BYTES = 128;

  private final Clock clock;
  private final Consumer<Boolean> onSwitch;
  private final List<Session> sessions = new CopyOnWriteArrayList<>();

  /**
   * @param onSwitch receives true when the first client begins to monitor, false when the last one
   *     stops
   */
  public Monitors(Clock clock, Consumer<Boolean> onSwitch) {
    this.clock = clock;
    this.onSwitch = onSwitch;
  }

  public synchronized void add(Session session) {
    if (!session.modes().isMonitor) {
      session.modes().isMonitor = true;
      sessions.add(session);
      onSwitch.accept(true);
    }
  }

  /** Removes a client. */
  public synchronized void remove(Session session) {
    session.modes().isMonitor = false;
    if (sessions.remove(session) && sessions.isEmpty()) {
      onSwitch.accept(false);
    }
  }

  public boolean isEmpty() {
    return sessions.isEmpty();
  }

  /**
   * Shows a command that has just run, unless no client monitors or the command is hidden from
   * MONITOR.
   */
  public void feed(
      MessageSender messenger, Arguments arguments, Session by, int database, CommandSpec command) {
    if (!isEmpty() && !command.has(CommandFlags.SKIP_MONITOR) && !command.has(CommandFlags.ADMIN)) {
      feed(messenger, arguments, by, database);
    }
  }

  /** Sends a command to all MONITOR clients. */
  public void feed(MessageSender messenger, Arguments arguments, Session by, int database) {
    long micros = clock.micros();
    StringBuilder line = new StringBuilder("+");
    line.append(micros / 1_000_000).append('.');
    String fraction = Long.toString(micros % 1_000_000 + 1_000_000);
    line.append(fraction, 1, fraction.length());
    line.append(" [").append(database).append(' ');
    if (by.addresses().isUnix()) {
      line.append("unix:");
    }
    // A script's session has no client address, so MONITOR shows "lua" instead.
    line.append(by.address().isEmpty() ? "lua" : by.address()).append(']');
    long bytesInAll = byteCount(arguments);
    boolean whole = fits(bytesInAll);
    int shown = whole ? arguments.argc() : Math.min(arguments.argc(), CUT_ARGUMENTS);
    for (int i = 0; i < shown; i++) {
      line.append(' ');
      if (arguments.isRedacted(i)) {
        line.append("\"(redacted)\"");
      } else {
        int length = whole ? arguments.length(i) : Math.min(arguments.length(i), CUT_BYTES);
        quote(line, arguments.buffer(i), arguments.offset(i), length);
      }
    }
    if (!whole) {
      line.append(" ... (").append(bytesInAll).append(" bytes in all)");
    }
    OwnedBytes bytes = OwnedBytes.wrap(Bytes.of(line.append("\r\n").toString()));
    for (Session session : sessions) {
      messenger.deliver(session, bytes, () -> session.modes().isMonitor);
    }
  }

  private static long byteCount(Arguments arguments) {
    long sum = 0;
    for (int i = 0; i < arguments.argc(); i++) {
      sum += arguments.length(i);
    }
    return sum;
  }

  /** Whether memory has space for the whole command: escaped, as a string and as bytes. */
  private static boolean fits(long bytes) {
    long escaped = bytes * 4;
    return bytes < LARGE || (escaped < Integer.MAX_VALUE / 2 && Heap.fits(escaped * 4));
  }

  /** Appends bytes in double quotes, escaped as in Redis's human-readable output. */
  public static void quote(StringBuilder to, ByteBuffer a, int off, int len) {
    to.append('"');
    for (int i = off; i < off + len; i++) {
      int c = a.get(i) & 0xff;
      switch (c) {
        case '\\', '"' -> to.append('\\').append((char) c);
        case '\n' -> to.append("\\n");
        case '\r' -> to.append("\\r");
        case '\t' -> to.append("\\t");
        case 7 -> to.append("\\a");
        case '\b' -> to.append("\\b");
        default -> {
          if (c >= ' ' && c < 127) {
            to.append((char) c);
          } else {
            to.append("\\x").append(Character.forDigit(c >> 4, 16));
            to.append(Character.forDigit(c & 15, 16));
          }
        }
      }
    }
    to.append('"');
  }
}
