package io.hydrion.durability;

import static io.hydrion.config.Directives.APPENDONLY;
import static io.hydrion.config.Directives.DIR;

import io.hydrion.config.Settings;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Turns the append log on when a feature first promises that keys are durable, unless the operator
 * has set {@code appendonly}. Thread-safe.
 */
public final class AutomaticLog {
  /*
   * The log's files alone do not tell a later start that the log is on, because an outdated log
   * remains after BGREWRITEAOF or after appendonly was turned off. The empty file MARK does. It is
   * created once the log is complete, before the first promise, and deleted when the log is turned
   * off.
   */
  private static final Logger LOG = LoggerFactory.getLogger(AutomaticLog.class);
  private static final String MARK = "appendonly.auto";

  private final Settings settings;
  private final Disk disk;
  private final AppendLogService log;

  /** Guards changes of the mark. */
  private final ReentrantLock lock = new ReentrantLock();

  private volatile boolean isMarked;
  private volatile boolean keepsFiles;
  private boolean isRequiredAtStart;

  public AutomaticLog(Settings settings, Disk disk, AppendLogService log) {
    this.settings = settings;
    this.disk = disk;
    this.log = log;
  }

  private Path mark() {
    return settings.resolve(MARK);
  }

  /**
   * Restores the choice of an earlier run. A server whose files outlast it calls this before it
   * reads {@code appendonly}; for any other server, the log never turns on by itself.
   */
  public void open() throws IOException {
    keepsFiles = true;
    isMarked = disk.exists(mark());
    if (isMarked && !settings.isExplicit(APPENDONLY)) {
      settings.update(APPENDONLY, "yes");
    }
  }

  /** Makes {@link #start} turn the log on. */
  public void requireAtStart() {
    isRequiredAtStart = true;
  }

  /** Called when the dataset has been loaded, before clients are served. */
  public void start() throws IOException {
    settings.onChange(APPENDONLY, now -> unmarkIfOff());
    String error = unmarkIfOff();
    if (error != null) {
      throw new IOException(error);
    } else if (isRequiredAtStart && keepsFiles) {
      turnOn();
      if (log.isPending()) {
        log.startWithSnapshot();
      }
      sync();
    }
  }

  /**
   * Blocks until all changes of keys so far are on the disk, as far as {@code appendonly no} and
   * {@code appendfsync no} allow. The first call may wait for a snapshot of all keys.
   */
  public void sync() throws IOException {
    if (!keepsFiles) {
      return;
    } else if (!settings.get(APPENDONLY) || !log.isWanted()) {
      turnOn();
    }
    if (settings.get(APPENDONLY)) {
      log.sync();
      if (!isMarked) {
        createMark();
      }
    }
  }

  private void turnOn() throws IOException {
    String error = settings.setUnlessSet(APPENDONLY, "yes");
    if (error != null) {
      throw new IOException("the append log cannot be turned on; see the server's log");
    }
  }

  private void createMark() throws IOException {
    lock.lock();
    try {
      if (!isMarked && settings.get(APPENDONLY)) {
        try (Disk.Output out = disk.append(mark())) {
          out.sync();
        }
        disk.syncDirectory(settings.get(DIR));
        isMarked = true;
        LOG.info("The append log stays on, also after a restart, unless appendonly is set to no");
      }
    } finally {
      lock.unlock();
    }
  }

  /** Returns an error message, or null on success. */
  private @Nullable String unmarkIfOff() {
    lock.lock();
    try {
      if (isMarked && !settings.get(APPENDONLY)) {
        isMarked = false;
        disk.delete(mark());
        disk.syncDirectory(settings.get(DIR));
      }
      return null;
    } catch (IOException e) {
      return "Cannot delete " + MARK + ": " + OsErrors.text(e);
    } finally {
      lock.unlock();
    }
  }
}
