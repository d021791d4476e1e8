package io.hydrion.session;

import static io.hydrion.config.Directives.CLUSTER_SECRET;
import static io.hydrion.config.Directives.MAXCLIENTS;
import static io.hydrion.config.Directives.PROTECTED_MODE;

import io.hydrion.acl.Users;
import io.hydrion.config.Settings;
import org.jspecify.annotations.Nullable;

/** Decides which connections become clients, whatever their protocol. Thread-safe. */
public final class AdmissionControl {
  private static final String PROTECTED =
      "DENIED Hydrion is running in protected mode because protected mode is enabled and no"
          + " password is set for the default user. In this mode connections are only accepted from"
          + " the loopback interface. To connect from other hosts, set a password (requirepass),"
          + " or, on a network that can be trusted, disable protected mode: CONFIG SET"
          + " protected-mode no from this host, or protected-mode no in the configuration file.";

  private final Settings settings;
  private final Users users;
  private final Sessions sessions;
  private final PendingLogins logins;

  public AdmissionControl(Settings settings, Users users, Sessions sessions, PendingLogins logins) {
    this.logins = logins;
    this.settings = settings;
    this.users = users;
    this.sessions = sessions;
  }

  /**
   * Admits a connection unless there are too many, or it is remote and remote clients are refused.
   * It takes the place of one that has not logged in, if need be.
   *
   * @param begin adds the session, so that the next connection is counted after this one
   * @return null, or the error for a refused client
   */
  public synchronized @Nullable String admit(boolean isLoopback, Runnable begin) {
    String refusal = null;
    boolean isForbidden = !isLoopback && isProtected();
    if (sessions.size() >= settings.get(MAXCLIENTS) && (isForbidden || !logins.closeOldest())) {
      refusal = "ERR max number of clients reached";
    } else if (isForbidden) {
      refusal = PROTECTED;
    }
    if (refusal == null) {
      begin.run();
    } else {
      sessions.countRejected();
    }
    return refusal;
  }

  /** Makes the default user a new client's, unless that has to log in. */
  public void begin(Session session) {
    if (users.needLogin()) {
      session.logout(users.defaultUser());
      logins.begin(session, true);
    } else {
      session.login(users.defaultUser());
    }
  }

  /**
   * What another node must prove to know; null: it is refused. A node can read and change all data,
   * so without {@code cluster-secret} it needs whatever a client needs for that.
   */
  public @Nullable String nodeSecret(boolean isLocal) {
    String secret = settings.get(CLUSTER_SECRET);
    if (!secret.isEmpty()) {
      return secret;
    }
    return isLocal || !isProtected() ? users.fullAccessPassword() : null;
  }

  /** Whether only clients of this machine are admitted, because no password is set. */
  public boolean isProtected() {
    return settings.get(PROTECTED_MODE) && users.isDefaultOpen();
  }
}
