package io.hydrion.execution.session;

import static io.hydrion.config.Directives.CLUSTER_SECRET;
import static io.hydrion.config.Directives.IP_ALLOW;
import static io.hydrion.config.Directives.IP_DENY;
import static io.hydrion.config.Directives.IP_EXEMPT;
import static io.hydrion.config.Directives.MAXCLIENTS;
import static io.hydrion.config.Directives.MAXCLIENTS_PER_IP;
import static io.hydrion.config.Directives.PROTECTED_MODE;
import static io.hydrion.config.Directives.SENTINEL_AUTH;

import io.hydrion.config.Settings;
import io.hydrion.config.value.Cidr;
import io.hydrion.security.acl.Users;
import io.hydrion.security.audit.Actor;
import io.hydrion.security.audit.AuditLog;
import io.hydrion.util.io.Addresses;
import java.net.InetAddress;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Decides which connections become clients, whatever their protocol. Thread-safe. */
public final class AdmissionControl {
  /** The error for an address that ip-allow or ip-deny keeps out. */
  public static final String DENIED_ADDRESS =
      "DENIED connections from this address are not allowed";

  /** The error for an address that has reached maxclients-per-ip. */
  public static final String TOO_MANY_PER_IP = "ERR max number of clients per IP address reached";

  /** The error for a client beyond maxclients. */
  public static final String TOO_MANY = "ERR max number of clients reached";

  /**
   * The greeting that another node sends before its first command, to get one of the connections
   * reserved beyond maxclients. It is an empty line, which servers otherwise ignore.
   */
  public static final String NODE_GREETING = "\n";

  /**
   * The greeting that a replica sends to get a connection reserved beyond maxclients. Replicas may
   * use all reserved connections, other nodes only some.
   */
  public static final String REPLICA_GREETING = "\r\n";

  /** How many connections beyond maxclients are reserved for other nodes and replicas. */
  public static final int RESERVED_CONNECTIONS = 64;

  private static final int NODE_CONNECTIONS = 32;

  private static final String PROTECTED =
      "DENIED Hydrion is running in protected mode because protected mode is enabled and no"
          + " password is set for the default user. In this mode connections are only accepted from"
          + " the loopback interface. To connect from other hosts, set a password (requirepass),"
          + " or, on a network that can be trusted, disable protected mode: CONFIG SET"
          + " protected-mode no from this host, or protected-mode no in the configuration file.";

  private final Settings settings;
  private final Users users;
  private final Sessions sessions;
  private final AuditLog audit;
  private final PendingLogins logins;

  /** Connections beyond maxclients that have not yet identified themselves as a node or replica. */
  private final Set<Session> provisional = ConcurrentHashMap.newKeySet();

  public AdmissionControl(
      Settings settings, Users users, Sessions sessions, AuditLog audit, PendingLogins logins) {
    this.logins = logins;
    this.settings = settings;
    this.users = users;
    this.sessions = sessions;
    this.audit = audit;
  }

  /**
   * Admits a connection unless its address is refused or there are too many clients. If necessary,
   * closes an unauthenticated connection to admit it.
   *
   * @param address the client's address, as CLIENT LIST shows it
   * @param begin registers the session, so that it counts before the next connection is checked
   * @return the error for a refused client, or null
   */
  public @Nullable String admit(String address, boolean isLoopback, Runnable begin) {
    return admit(address, isLoopback, begin, null);
  }

  /**
   * Admits a connection on a port that cluster nodes and replicas also use.
   *
   * @param beginProvisionally adds a session beyond maxclients, which runs no command before {@link
   *     #confirm}; if null, such a connection is refused
   */
  public synchronized @Nullable String admit(
      String address,
      boolean isLoopback,
      Runnable begin,
      @Nullable Supplier<Session> beginProvisionally) {
    boolean isLimited = settings.get(MAXCLIENTS_PER_IP) > 0;
    if (!isLimited) {
      sessions.forgetNetworks();
    }
    InetAddress ip = isLimited ? Addresses.ip(address) : null;
    boolean isForbidden = !isLoopback && isProtected();
    String denial = filter(address);
    if (denial != null) {
      return denial;
    } else if (!isForbidden && ip != null && hasTooMany(ip)) {
      sessions.countOverLimitPerIp();
      return refuse(address, "maxclients-per-ip", TOO_MANY_PER_IP);
    } else if (excess() >= 0 && (isForbidden || !logins.closeOldest(provisional))) {
      if (isForbidden
          || beginProvisionally == null
          || excess() + provisional.size() >= RESERVED_CONNECTIONS) {
        return refuse(address, "maxclients", TOO_MANY);
      }
      provisional.add(beginProvisionally.get());
      return null;
    } else if (isForbidden) {
      return refuse(address, "protected-mode", PROTECTED);
    }
    begin.run();
    return null;
  }

  private long excess() {
    return (long) sessions.size() - provisional.size() - settings.get(MAXCLIENTS);
  }

  /**
   * Decides whether a session that was provisionally admitted beyond maxclients may stay.
   *
   * @param firstByte the first byte that it sent, or negative if none arrived in time
   * @return true if it stays; otherwise the caller sends {@link #TOO_MANY} and calls {@link
   *     #forget}
   */
  public synchronized boolean confirm(Session session, int firstByte) {
    boolean stays =
        firstByte == REPLICA_GREETING.charAt(0)
            || excess() < (firstByte == NODE_GREETING.charAt(0) ? NODE_CONNECTIONS : 0);
    if (stays) {
      provisional.remove(session);
    } else {
      sessions.countRejectedLate();
      audit.denied(session.actor(), "maxclients", null);
    }
    return stays;
  }

  /** Whether any of the connections reserved beyond maxclients are in use. */
  public boolean isOverLimit() {
    return excess() > 0;
  }

  /** Called when a provisional session has ended. */
  public void forget(Session session) {
    provisional.remove(session);
  }

  /** Applies ip-allow and ip-deny to a new connection; returns null, or the error for it. */
  public @Nullable String filter(String address) {
    boolean isFiltered = !settings.get(IP_ALLOW).isEmpty() || !settings.get(IP_DENY).isEmpty();
    if (!isFiltered || !isDenied(Addresses.ip(address))) {
      return null;
    }
    sessions.countDenied();
    return refuse(address, "ip-filter", DENIED_ADDRESS);
  }

  private String refuse(String address, String reason, String error) {
    sessions.countRejected();
    audit.denied(new Actor(0, address, Addresses.ip(address), null, null), reason, null);
    return error;
  }

  private boolean isDenied(@Nullable InetAddress ip) {
    List<Cidr> allowed = settings.get(IP_ALLOW);
    return ip != null
        && (Cidr.anyContains(settings.get(IP_DENY), ip)
            || (!allowed.isEmpty() && !Cidr.anyContains(allowed, ip)));
  }

  private boolean hasTooMany(InetAddress ip) {
    int most = settings.get(MAXCLIENTS_PER_IP);
    return most > 0
        && sessions.hasClients(ip, most)
        && !Cidr.anyContains(settings.get(IP_EXEMPT), ip);
  }

  /**
   * Closes the clients whose addresses are no longer allowed.
   *
   * @param author the client that changed ip-allow or ip-deny; it stays connected, so that it can
   *     undo a mistake
   * @param close closes a client
   */
  public void closeDenied(@Nullable Session author, Consumer<Session> close) {
    List<Session> clients;
    // Taking the lock waits for connections that are still being admitted under the old ip-allow
    // and ip-deny lists.
    synchronized (this) {
      clients = List.copyOf(sessions.all());
    }
    for (Session client : clients) {
      if (client != author && !client.isPrimary() && isDenied(client.ip())) {
        sessions.countDenied();
        audit.denied(client.actor(), "ip-filter", null);
        close.accept(client);
      }
    }
  }

  /** Logs a new client in as the default user, unless authentication is required. */
  public void begin(Session session) {
    if (users.needLogin() && session.isSentinel() && !settings.get(SENTINEL_AUTH)) {
      session.auth().login(users.sentinelGuest());
      logins.beginGuest(session);
    } else if (users.needLogin()) {
      session.auth().logout(users.defaultUser());
      logins.begin(session, true);
    } else {
      session.auth().login(users.defaultUser());
    }
  }

  /**
   * Returns the secret that another node must prove it knows, or null if the node is refused. A
   * node can read and change all data, so without {@code cluster-secret} it needs the password that
   * gives a client full access.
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
