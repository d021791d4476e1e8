package io.hydrion.security.audit;

import static io.hydrion.config.Directives.AUDIT_LOGFILE;

import io.hydrion.config.Settings;
import io.hydrion.security.acl.AclRules;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records logins, denials and changes in {@code audit-logfile}, as JSON lines. No caller waits for
 * the disk, and none may pass a password, a key or a value. Thread-safe.
 */
public final class AuditLog implements AutoCloseable {
  /*
   * Audit records stay queued until they are on disk; a failed write is retried every second.
   * Records that do not fit in the queue are counted, and the count is logged in their place.
   * Records that any client can trigger have a quota, and may fill only half of the queue.
   *
   * This is no Log4j appender: an embedded server must not configure its host's logging, and an
   * appender neither retries nor removes a torn line.
   */
  private static final Logger LOG = LoggerFactory.getLogger(AuditLog.class);

  static final int QUEUE_BYTES_MAX = 4 << 20;
  static final long PERIOD_MILLIS = 60_000;
  static final int DENIALS_PER_PERIOD = 1000;
  private static final int ACTIVITY_PER_PERIOD = 10_000;
  private static final int BATCH_BYTES = 64 << 10;
  private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final long CLOSE_MILLIS_MAX = 5000;

  /** How an action has ended. */
  public enum Outcome {
    SUCCESS,
    FAILURE,
    /** The outcome is unknown, because the action continues in the background. */
    UNKNOWN;

    @Override
    public String toString() {
      return Bytes.lower(name());
    }
  }

  /** The destination of audit log lines. */
  interface Sink {
    /** Writes all of the lines, or none. */
    void write(byte[] lines) throws IOException;
  }

  /** Counts of records since the start, and whether the last write has worked. */
  public record Status(long written, long suppressed, long lost, boolean isWritable) {}

  private final Settings settings;
  private final Clock clock;
  private final boolean isOn;
  private volatile @Nullable Thread writer;
  private volatile boolean isClosed;

  // The following fields are guarded by this object's monitor.
  private final Deque<String> queue = new ArrayDeque<>();
  private final AuditQuota logins = new AuditQuota("login", ACTIVITY_PER_PERIOD);
  private final AuditQuota commands = new AuditQuota("command", ACTIVITY_PER_PERIOD);
  private final AuditQuota denials = new AuditQuota("denied", DENIALS_PER_PERIOD);

  /**
   * A separate quota for denials of authenticated users, so that a flood from unauthenticated
   * clients cannot suppress those records.
   */
  private final AuditQuota userDenials = new AuditQuota("denied", DENIALS_PER_PERIOD);

  private int queuedBytes;
  private long periodStartMillis;
  private long written;
  private long suppressed;
  private long lost;
  private long lostUnreported;
  private boolean isWritable = true;

  /** Creates the log; {@link #start} must follow. */
  public AuditLog(Settings settings, Clock clock) {
    this.settings = settings;
    this.clock = clock;
    isOn = !settings.get(AUDIT_LOGFILE).isEmpty();
    periodStartMillis = clock.monotonicMillis();
  }

  /** Returns whether an audit log file is configured. This does not change at run time. */
  public boolean isOn() {
    return isOn;
  }

  /**
   * Opens the audit log file and starts its writer thread.
   *
   * @throws io.hydrion.config.ConfigException when the file cannot be opened
   */
  public void start() {
    if (!isOn) {
      return;
    }
    Sink file;
    try {
      file = new AuditFile(settings.resolveExternal(settings.get(AUDIT_LOGFILE)), settings, clock);
    } catch (IOException e) {
      throw AUDIT_LOGFILE.error("Can't open the audit log: " + OsErrors.textWithFile(e));
    }
    changed("server-started", null);
    Thread thread = Thread.ofPlatform().name("hydrion-audit").daemon().unstarted(() -> run(file));
    writer = thread;
    thread.start();
  }

  // ---- records

  /** Records a login attempt. The actor's user is null if the client gave an unknown user name. */
  public void login(Actor actor, String method, boolean isAccepted) {
    if (isOn
        && (isAccepted
            ? admits(logins, "login", actor, actor.user())
            : admits(denials, "failed-login", actor, null))) {
      Outcome outcome = isAccepted ? Outcome.SUCCESS : Outcome.FAILURE;
      add(record("login", outcome).by(actor).put("hydrion.method", method), QUEUE_BYTES_MAX / 2);
    }
  }

  /** Records that a connection, a request or a command has been refused. */
  public void denied(Actor actor, String reason, @Nullable String command) {
    if (isOn && admits(actor.user() == null ? denials : userDenials, reason, actor, actor.user())) {
      AuditRecord record = record("denied", Outcome.FAILURE).put("event.reason", reason);
      add(record.by(actor).put("hydrion.command", command), QUEUE_BYTES_MAX / 2);
    }
  }

  /**
   * Records a non-administrative command, subject to a quota so that ordinary users cannot flood
   * the audit log.
   */
  public void command(Actor actor, String command, Outcome outcome) {
    if (isOn && admits(commands, command, actor, actor.user())) {
      add(
          record("command", outcome).by(actor).put("hydrion.command", command),
          QUEUE_BYTES_MAX / 2);
    }
  }

  /**
   * Records an administrative command.
   *
   * @param target the object that the command acts on, with one character per byte
   */
  public void adminCommand(Actor actor, String command, @Nullable String target, Outcome outcome) {
    if (isOn) {
      AuditRecord record = record("command", outcome).by(actor).put("hydrion.command", command);
      add(
          record.put("hydrion.target", target == null ? null : AuditRecord.name(target)),
          QUEUE_BYTES_MAX);
    }
  }

  /** Records a change of the server or its cluster, whatever has caused it. */
  public void changed(String action, @Nullable String target) {
    if (isOn) {
      add(record(action, Outcome.SUCCESS).put("hydrion.target", target), QUEUE_BYTES_MAX);
    }
  }

  /** Records a user's new ACL rules, or the user's removal if {@code rules} is null. */
  public void userChanged(String name, @Nullable AclRules rules) {
    if (isOn) {
      AuditRecord record =
          record(rules == null ? "user-removed" : "user-changed", Outcome.SUCCESS)
              .put("user.target.name", AuditRecord.name(name));
      if (rules != null) {
        record
            .put("hydrion.flags", String.join(" ", rules.flags()))
            .put("hydrion.passwords", rules.passwords().size())
            .put("hydrion.permissions", AuditRecord.name(rules.permissions().replace('\n', ' ')));
      }
      add(record, QUEUE_BYTES_MAX);
    }
  }

  private AuditRecord record(String action, Outcome outcome) {
    return new AuditRecord(clock.millis(), action).put("event.outcome", outcome.toString());
  }

  private synchronized boolean admits(
      AuditQuota quota, String what, Actor actor, @Nullable String user) {
    renewIfDue();
    boolean isAdmitted = quota.admits(what, actor.ip(), user);
    suppressed += isAdmitted ? 0 : 1;
    return isAdmitted;
  }

  private synchronized void renewIfDue() {
    if (clock.monotonicMillis() - periodStartMillis >= PERIOD_MILLIS) {
      renew();
    }
  }

  private synchronized void renew() {
    periodStartMillis = clock.monotonicMillis();
    for (AuditQuota quota : List.of(logins, commands, denials, userDenials)) {
      quota.renew(clock.millis(), summary -> add(summary, QUEUE_BYTES_MAX / 2));
    }
  }

  private synchronized void add(AuditRecord record, int queuedMax) {
    String line = record.line();
    if (queuedBytes + line.length() > queuedMax) {
      lost++;
      lostUnreported++;
      return;
    }
    tellLost();
    enqueue(line);
    if (isWritable && queue.size() == 1) {
      LockSupport.unpark(writer);
    }
  }

  private synchronized void tellLost() {
    if (lostUnreported > 0) {
      enqueue(
          new AuditRecord(clock.millis(), "records-lost")
              .put("hydrion.count", lostUnreported)
              .line());
      lostUnreported = 0;
    }
  }

  private synchronized void enqueue(String line) {
    queue.add(line);
    queuedBytes += line.length();
  }

  // ---- writing

  private void run(Sink file) {
    while (!isClosed) {
      writeQueued(file);
      LockSupport.parkNanos(RETRY_NANOS);
    }
    writeQueued(file);
  }

  /** Writes until the queue is empty or a write fails. */
  void writeQueued(Sink file) {
    for (String batch = nextBatch(); !batch.isEmpty(); batch = nextBatch()) {
      try {
        file.write(Bytes.of(batch));
      } catch (IOException e) {
        if (setWritable(false)) {
          LOG.error("Cannot write the audit log, trying again: {}", OsErrors.textWithFile(e));
        }
        return;
      }
      remove(batch.length());
      if (setWritable(true)) {
        LOG.warn("The audit log can be written again; {} records lost so far", status().lost());
      }
    }
  }

  private synchronized String nextBatch() {
    renewIfDue();
    if (queue.isEmpty()) {
      tellLost();
    }
    StringBuilder batch = new StringBuilder();
    for (String line : queue) {
      if (batch.append(line).length() >= BATCH_BYTES) {
        break;
      }
    }
    return batch.toString();
  }

  private synchronized void remove(int bytes) {
    queuedBytes -= bytes;
    for (int left = bytes; left > 0; written++) {
      left -= queue.remove().length();
    }
  }

  /** Records whether the audit log is writable, and returns whether that state changed. */
  private synchronized boolean setWritable(boolean value) {
    boolean before = isWritable;
    isWritable = value;
    return before != value;
  }

  public synchronized Status status() {
    return new Status(written, suppressed, lost, isWritable);
  }

  /** Flushes the queued audit records, waiting at most {@code CLOSE_MILLIS_MAX}. */
  @Override
  public void close() {
    Thread thread = writer;
    if (thread == null || isClosed) {
      return;
    }
    renew();
    changed("server-stopped", null);
    isClosed = true;
    LockSupport.unpark(thread);
    try {
      thread.join(CLOSE_MILLIS_MAX);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    int unwritten = queued();
    if (unwritten > 0) {
      LOG.error("{} records of the audit log have not been written", unwritten);
    }
  }

  private synchronized int queued() {
    return queue.size();
  }
}
