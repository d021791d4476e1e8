package io.hydrion.junit;

import static java.util.Objects.requireNonNull;

import io.hydrion.DeploymentCheckpoint;
import io.hydrion.LocalDeployment;
import io.hydrion.junit.HydrionTest.Reset;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.locks.ReentrantLock;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The servers of one application under test, and their state after its start-up. Thread-safe. */
final class ResettableServers {
  /*
   * A reset restores a checkpoint, because an application creates its consumer groups and indexes
   * once, and keeps its listeners connected. These would fail between a FLUSHALL and commands that
   * recreate the data. A database per test would not do either: the application's connections have
   * already chosen theirs.
   */

  /** Matches the first Redis URL of a list. The groups capture its login and its database. */
  private static final Pattern URL = Pattern.compile("[\\w+-]+://([^@/]*@)?[^/]*(/\\d+)?");

  /**
   * What the annotations ask for. The application's kind of client may have needed more servers.
   */
  final DeploymentSpec spec;

  final LocalDeployment deployment;

  /** Held during a test, so that a parallel test does not reset its servers. */
  private final ReentrantLock testLock;

  private volatile @Nullable DeploymentCheckpoint startup;

  ResettableServers(DeploymentSpec spec, LocalDeployment deployment) {
    this(spec, deployment, new ReentrantLock());
  }

  private ResettableServers(
      DeploymentSpec spec, LocalDeployment deployment, ReentrantLock testLock) {
    this.spec = spec;
    this.deployment = deployment;
    this.testLock = testLock;
  }

  /**
   * Returns the same servers for a Spring context or a nested class, whose start-up continues that
   * of its parent.
   */
  ResettableServers forChildContext() {
    beforeClass(Reset.STARTUP);
    markStarted();
    return new ResettableServers(spec, deployment, testLock);
  }

  /** Takes the checkpoint of the application's start-up, unless that has been done. */
  synchronized void markStarted() {
    if (startup == null) {
      startup = deployment.checkpoint();
    }
  }

  /** Empties the servers, because the application is about to start again. */
  synchronized void markRestarting() {
    startup = null;
    deployment.reset();
  }

  /** Removes what other classes have left, before a class loads its fixtures. */
  void beforeClass(Reset reset) {
    testLock.lock();
    try {
      if (startup != null) {
        apply(reset);
      }
    } finally {
      testLock.unlock();
    }
  }

  /**
   * Reserves and resets the servers. {@link #afterTest} must follow, also after a failure. Calls
   * may be nested, because both Spring and JUnit report a test.
   */
  @SuppressWarnings("LockNotBeforeTry")
  void beforeTest(Reset reset) {
    testLock.lock();
    if (testLock.getHoldCount() == 1) {
      markStarted();
      apply(reset);
    }
  }

  /**
   * Replaces killed servers at once, since the next test's instance is injected before its reset.
   */
  void afterTest(Reset reset) {
    try {
      if (deployment.needsRecovery()) {
        apply(startup == null ? Reset.EMPTY : reset);
      }
    } finally {
      testLock.unlock();
    }
  }

  private void apply(Reset reset) {
    switch (reset) {
      case INHERIT, STARTUP -> deployment.restore(requireNonNull(startup));
      case EMPTY -> deployment.reset();
      case NONE -> deployment.recover();
    }
  }

  /** The properties with which a test can point further clients at the servers. */
  Map<String, String> properties() {
    URI url = url();
    return Map.of(
        RedisAddressCheck.URL_PROPERTY,
        url.toString(),
        "hydrion.test.host",
        url.getHost(),
        "hydrion.test.port",
        Integer.toString(url.getPort()));
  }

  /** The URL of the first address, with the servers' password. */
  URI url() {
    return URI.create(redirect(null).getFirst());
  }

  /**
   * Returns a URL for each address, in place of the application's own. They keep its database, and
   * also its login if the test declares ACL users.
   */
  List<String> redirect(@Nullable String original) {
    Matcher parts = URL.matcher(Objects.toString(original, ""));
    boolean isUrl = parts.find();
    String login = isUrl && parts.group(1) != null && spec.hasUsers() ? parts.group(1) : login();
    String database =
        isUrl && parts.group(2) != null && !deployment.isCluster() ? parts.group(2) : "";
    String scheme = deployment.hasTls() ? "rediss://" : "redis://";
    return deployment.addresses().stream()
        .map(address -> scheme + login + address + database)
        .toList();
  }

  private String login() {
    String password = deployment.password();
    return password == null
        ? ""
        : ":" + URLEncoder.encode(password, StandardCharsets.UTF_8).replace("+", "%20") + "@";
  }
}
