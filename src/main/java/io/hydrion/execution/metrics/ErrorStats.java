package io.hydrion.execution.metrics;

import io.hydrion.util.text.Printable;
import io.hydrion.util.text.UserData;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** How many error replies there were, by error code (INFO errorstats). Thread-safe. */
public final class ErrorStats {
  private static final Logger LOG = LoggerFactory.getLogger(ErrorStats.class);

  /**
   * The maximum number of distinct error codes. Scripts can invent codes, so beyond this limit
   * per-code counting stops until the next reset.
   */
  static final int CODES_MAX = 128;

  private static final int CODE_LENGTH_MAX = 30;

  private static final String DISABLED = "ERRORSTATS_DISABLED";

  private final Map<String, AtomicLong> byCode = new ConcurrentHashMap<>();
  private final LongAdder total = new LongAdder();
  private final LongAdder unexpected = new LongAdder();
  private volatile boolean disabled;

  public void count(String error) {
    total.increment();
    if (disabled) {
      return;
    }
    String code = code(error);
    AtomicLong counter = byCode.get(code);
    if (counter == null) {
      addCode(code);
    } else {
      counter.incrementAndGet();
    }
  }

  /** Counts the error of a command from the primary. */
  public void countUnexpected(String error) {
    unexpected.increment();
    count(error);
  }

  public long unexpected() {
    return unexpected.sum();
  }

  /**
   * Returns the error code, which is the reply's first word. As in Redis, returns ERR if that word
   * is too long or is the only one.
   */
  private static String code(String error) {
    for (int i = 0; i < error.length() && i <= CODE_LENGTH_MAX; i++) {
      char c = error.charAt(i);
      if (c == ' ' || c == '\r' || c == '\n') {
        return error.substring(0, i);
      }
    }
    return "ERR";
  }

  private synchronized void addCode(String code) {
    if (disabled) {
      return;
    }
    if (byCode.size() < CODES_MAX || byCode.containsKey(code)) {
      byCode.computeIfAbsent(code, c -> new AtomicLong()).incrementAndGet();
      return;
    }
    disabled = true;
    LOG.warn(
        "Errorstats stopped adding new errors: there are too many codes, which scripts may have"
            + " made up. CONFIG RESETSTAT turns them on again.");
    LOG.warn(
        "Current errors code list: {}",
        new UserData(Printable.line(String.join(", ", byCode().keySet()))));
    byCode.clear();
    byCode.put(DISABLED, new AtomicLong(1));
  }

  public long total() {
    return total.sum();
  }

  /** How many errors had this code, since the last reset. */
  public long total(String code) {
    AtomicLong counter = byCode.get(code);
    return counter != null ? counter.get() : 0;
  }

  /** How many codes have been dropped because there were too many. */
  public int dropped() {
    return disabled ? CODES_MAX : 0;
  }

  /** Counts by code, sorted by code. */
  public Map<String, AtomicLong> byCode() {
    return new TreeMap<>(byCode);
  }

  public synchronized void reset() {
    byCode.clear();
    total.reset();
    unexpected.reset();
    disabled = false;
  }
}
