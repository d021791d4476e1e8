package io.hydrion.module.table.gpu;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.gpu.DeviceException.Kind;
import io.hydrion.module.table.gpu.GpuStatus.Cause;
import io.hydrion.module.table.gpu.GpuStatus.State;
import io.hydrion.module.table.gpu.Launcher.Task;
import io.hydrion.util.time.Clock;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The GPU, which queries use one at a time. It is opened on first use, must pass the {@link
 * SelfTest}, and is disabled after its first failure. Thread-safe.
 */
final class SharedDevice implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(SharedDevice.class);
  private static final long WAIT_MILLIS = 10;

  /** The delay before retrying a GPU self-test that ran out of memory. */
  private static final long RETRY_MILLIS = 60_000;

  private record Health(State state, String reason) {}

  private final Clock clock;
  private final ReentrantLock lock = new ReentrantLock(true);

  @GuardedBy("lock")
  private @Nullable Device device;

  @GuardedBy("lock")
  private @Nullable DeviceMemory memory;

  @GuardedBy("lock")
  private long retryMillis = Long.MIN_VALUE;

  private volatile Health health = new Health(State.UNTESTED, "no query has needed it yet");
  private volatile String name = "";
  private volatile long columnBytes;

  SharedDevice(Clock clock) {
    this.clock = clock;
  }

  State state() {
    return health.state;
  }

  String name() {
    return name;
  }

  GpuStatus status(long queries, Map<Cause, Long> fallbacks) {
    Health now = health;
    return new GpuStatus(now.state, name, now.reason, queries, fallbacks, columnBytes);
  }

  /** Creates an exception that explains why the GPU is not ready. */
  UnsupportedException refusal() {
    Health now = health;
    return new UnsupportedException(
        now.state == State.UNTESTED ? Cause.MEMORY : Cause.FAILURE, "no GPU: " + now.reason);
  }

  /**
   * Ensures that the GPU is ready, running its self-test if necessary, and throws otherwise.
   *
   * @param waits whether to wait while another query is using the GPU
   */
  void prepare(Query query, boolean waits) throws UnsupportedException {
    if (state() == State.UNTESTED) {
      acquire(query, waits);
      try {
        if (state() == State.UNTESTED && clock.monotonicMillis() >= retryMillis) {
          open(query);
        }
      } finally {
        lock.unlock();
      }
    }
    if (state() != State.READY) {
      throw refusal();
    }
  }

  /**
   * Opens and tests the GPU. The self-test is charged to the query's memory, but ignores its
   * timeout, because other queries need the result too.
   */
  @GuardedBy("lock")
  private void open(Query query) {
    Budget heap = query.budget().childWithoutDeadline();
    try {
      Device opened = Driver.open();
      device = opened;
      name = opened.name();
      SelfTest.run(opened, heap, passed -> {});
      memory = new DeviceMemory(opened);
      health = new Health(State.READY, "");
      LOG.info("The GPU ({}) has passed its self-test", name);
    } catch (DeviceException e) {
      if (e.kind() == Kind.MEMORY) {
        postponeSelfTest(e.getMessage());
      } else {
        disable(e);
      }
    } catch (NoMemoryException | BudgetException e) {
      // A timeout while waiting for memory also counts as a lack of memory.
      postponeSelfTest("the self-test lacks memory");
    } finally {
      heap.releaseAll();
      if (state() != State.READY) {
        release();
      }
    }
  }

  @GuardedBy("lock")
  private void postponeSelfTest(String reason) {
    health = new Health(State.UNTESTED, reason);
    retryMillis = clock.monotonicMillis() + RETRY_MILLIS;
  }

  /** Runs a task when no other query has the device. */
  <T> T run(Query query, boolean waits, Task<T> task) throws UnsupportedException {
    prepare(query, waits);
    acquire(query, waits);
    try {
      if (state() != State.READY) {
        throw refusal();
      }
      return run(
          new Launcher(Objects.requireNonNull(device), Objects.requireNonNull(memory), query),
          task);
    } catch (DeviceException e) {
      if (e.kind() == Kind.MEMORY) {
        throw new UnsupportedException(Cause.MEMORY, e.getMessage());
      }
      disable(e);
      throw refusal();
    } finally {
      lock.unlock();
    }
  }

  private <T> T run(Launcher launcher, Task<T> task) throws DeviceException, UnsupportedException {
    try {
      return launcher.run(task);
    } catch (DeviceException e) {
      if (e.kind() != Kind.MEMORY) {
        throw e;
      }
      // The GPU is out of memory. Evict all cached columns, and retry once.
      launcher.memory().clear();
      return launcher.run(task);
    } finally {
      columnBytes = launcher.memory().columnBytes();
    }
  }

  private void acquire(Query query, boolean waits) throws UnsupportedException {
    try {
      while (!lock.tryLock(waits ? WAIT_MILLIS : 0, TimeUnit.MILLISECONDS)) {
        if (!waits) {
          throw new UnsupportedException(Cause.BUSY, "the device is busy");
        }
        query.check();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      query.budget().cancel();
      query.check();
    }
  }

  /**
   * Disables the GPU until the server restarts, because its state cannot be trusted after some
   * errors.
   */
  @GuardedBy("lock")
  private void disable(DeviceException e) {
    if (e.kind() == Kind.ABSENT) {
      health = new Health(State.ABSENT, e.getMessage());
      LOG.info("Queries run on the CPU. There is no GPU: {}", e.getMessage());
    } else {
      health = new Health(State.FAILED, e.getMessage());
      LOG.error(
          "The GPU is turned off until the next start, and queries run on the CPU: {}."
              + " Run 'hydrion gpu check'.",
          e.getMessage());
    }
    release();
  }

  @GuardedBy("lock")
  private void release() {
    if (device != null) {
      device.close();
    }
    device = null;
    memory = null;
    columnBytes = 0;
  }

  /** Releases the device. Queries must have ended. */
  @Override
  public void close() {
    lock.lock();
    try {
      health = new Health(State.ABSENT, "the engine is closed");
      freeColumns();
      release();
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  private void freeColumns() {
    try {
      if (memory != null) {
        memory.clear();
      }
    } catch (DeviceException e) {
      LOG.warn("The GPU's memory can't be freed: {}", e.getMessage());
    }
  }
}
