package io.hydrion.execution.context;

import io.hydrion.config.Settings;
import io.hydrion.util.Scheduler;
import io.hydrion.util.io.Disk;
import io.hydrion.util.time.Clock;
import java.util.random.RandomGenerator;

/**
 * A server's settings and its sources of time, files and randomness, which tests can replace.
 * Thread-safe.
 */
public interface ServerEnvironment {
  Settings settings();

  Clock clock();

  Scheduler timers();

  /** Returns the file system, which encrypts if the server's files are encrypted. */
  Disk disk();

  RandomGenerator random();
}
