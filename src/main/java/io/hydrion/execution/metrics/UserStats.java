package io.hydrion.execution.metrics;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Sessions;
import io.hydrion.execution.session.Usage;
import io.hydrion.security.acl.User;
import io.hydrion.security.acl.Users;
import io.hydrion.util.Bytes;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The usage of each ACL user. Commands count only in their own session. Its counts are collected
 * here when it changes its user, when it ends, and when somebody asks. Thread-safe.
 */
public final class UserStats {
  /** How many users are counted separately. */
  static final int USERS_MAX = 100;

  /**
   * Stands for further users, deleted ones, and clients that never log in. No user's name can have
   * a blank.
   */
  static final String OTHERS = "(other users)";

  private final Sessions sessions;
  private final Users users;
  private final Map<String, Usage> byUser = new ConcurrentHashMap<>();

  public UserStats(Sessions sessions, Users users) {
    this.sessions = sessions;
    this.users = users;
  }

  /**
   * Adds a session's new usage to its current user. Call this before it gets another user. What a
   * client has used before its login is left for the user that it logs in as.
   *
   * @param pending the usage of the session's running batch
   */
  public void collect(Session session, Usage pending) {
    if (session.isAuthenticated()) {
      add(session, pending);
    }
  }

  /** Adds the last usage of a session that has ended. */
  public void ended(Session session) {
    add(session, Usage.NONE);
  }

  private void add(Session session, Usage pending) {
    String user;
    User account;
    Usage usage;
    synchronized (session.activity()) { // a change of the user takes its usage first
      user = session.auth().clientUser();
      account = session.auth().account();
      usage = session.activity().takeUsage(pending);
    }
    if (usage.isEmpty() || user.isEmpty() || session.cluster().isRelayed()) {
      return;
    }
    switch (session.peer()) {
      case CLIENT -> {
        // A deleted user's connection may end after another user has got its name.
        boolean isDeleted = account != null && account != users.find(user);
        add(session.isAuthenticated() && !isDeleted ? user : OTHERS, usage);
      }
      // The node that the client is connected to counts its commands and bytes.
      case NODE -> add(user, new Usage(0, usage.nanos(), 0, 0, usage.errors()));
      case REPLICA, PRIMARY -> {}
    }
  }

  private void add(String user, Usage usage) {
    if (byUser.computeIfPresent(user, (name, total) -> total.plus(usage)) == null) {
      synchronized (this) {
        int named = byUser.size() - (byUser.containsKey(OTHERS) ? 1 : 0);
        boolean fits = byUser.containsKey(user) || (named < USERS_MAX && users.find(user) != null);
        byUser.merge(fits ? user : OTHERS, usage, Usage::plus);
      }
    }
  }

  /** Drops the counts of a user that has been deleted, which frees its place. */
  public synchronized void forget(User user) {
    byUser.remove(user.name());
  }

  /** Returns the usage of each user since the last reset. */
  public Map<String, Usage> all() {
    sessions.all().forEach(session -> collect(session, Usage.NONE));
    return new TreeMap<>(byUser);
  }

  public void reset() {
    all();
    byUser.clear();
  }

  /** Reports the users that the reader may know of, for Prometheus only. */
  public void report(MetricSink out) {
    all()
        .forEach(
            (user, usage) -> {
              if (out.mayNameUser(user)) {
                String[] labels = {"user", new String(Bytes.of(user), UTF_8)};
                out.sample(Metric.USER_COMMANDS_TOTAL, usage.commands(), labels);
                out.sample(Metric.USER_CPU_SECONDS_TOTAL, usage.nanos() / 1e9, labels);
                out.sample(Metric.USER_NET_INPUT_BYTES_TOTAL, usage.inputBytes(), labels);
                out.sample(Metric.USER_NET_OUTPUT_BYTES_TOTAL, usage.outputBytes(), labels);
                out.sample(Metric.USER_ERRORS_TOTAL, usage.errors(), labels);
              }
            });
  }
}
