package io.hydrion.execution.session;

import io.hydrion.security.acl.User;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A client's ACL user, its login, and its state in the rate limits. Part of a {@link Session}. */
public final class AuthState {
  /** The client's ACL user. Null for the server's internal sessions, which are unrestricted. */
  private volatile @Nullable User account;

  /** The user as it was when the running script or transaction began, or null if none runs. */
  private @Nullable User pinned;

  /** The user for whom another node forwards commands on this session, or null. */
  private @Nullable String forwardedUser;

  private volatile PendingLogins.@Nullable Login pendingLogin;

  /** Whether the current command is a login that has already waited out its back-off delay. */
  public boolean hasWaitedToLogIn;

  /**
   * The user for whom this session's whole HTTP request passed the rate limits, or null if it
   * serves no such request.
   */
  public @Nullable String admittedUser;

  /**
   * Whether the current command has been charged to the rate limits, so that a postponed command is
   * not charged twice.
   */
  public boolean isCharged;

  private final Session session;

  AuthState(Session session) {
    this.session = session;
  }

  /** The client's user; null for the server itself, which may do everything. */
  public @Nullable User account() {
    return account;
  }

  /** The user whose permissions apply to the running command; null if everything is allowed. */
  public @Nullable User effectiveUser() {
    return pinned != null ? pinned : account;
  }

  /**
   * Keeps the user's current permissions until {@link #unpin}, so that a change of them cannot cut
   * a script or transaction in half.
   *
   * @return false if they are pinned already, in which case the caller must not unpin them
   */
  public boolean pin() {
    User current = account;
    if (pinned != null || current == null) {
      return false;
    }
    pinned = current.snapshot();
    return true;
  }

  public void unpin() {
    pinned = null;
  }

  /**
   * Returns the state of the pending first login, or null if the client has logged in or does not
   * need to.
   */
  public PendingLogins.@Nullable Login pendingLogin() {
    return pendingLogin;
  }

  /**
   * Returns the client's user and IP address, which form its key in a {@link
   * io.hydrion.util.FairQueue}.
   */
  public List<String> flow() {
    return List.of(user(), String.valueOf(session.ip()));
  }

  /** The name of the client's user. */
  public String user() {
    User current = account;
    return current == null ? "default" : current.name();
  }

  /**
   * The name of the user whose commands run in this session, also if another node has forwarded
   * them. It is empty for a server's own commands.
   */
  public String clientUser() {
    String forwarded = forwardedUser;
    if (forwarded != null) {
      return forwarded;
    }
    return session.isPrimary() ? "" : user();
  }

  /** Logs another node in for one of its clients. The account need not have that client's name. */
  public void loginFor(String name, User user) {
    login(user);
    forwardedUser = name;
  }

  /**
   * Marks the client as authenticated as the given user, either after a login or because the
   * default user needs none.
   */
  public void login(User user) {
    forwardedUser = null;
    account = user;
    endPendingLogin();
    setAuthenticated(true);
    updatePermissions();
  }

  void setPendingLogin(PendingLogins.Login value) {
    pendingLogin = value;
  }

  /** Lifts the memory and time limits that apply to unauthenticated clients. */
  public void endPendingLogin() {
    PendingLogins.Login login = pendingLogin;
    if (login != null) {
      pendingLogin = null;
      login.end();
    }
  }

  /** Makes this script session run as the ACL user of the calling client. */
  public void impersonate(Session client) {
    User user = client.auth().effectiveUser();
    forwardedUser = client.auth().forwardedUser;
    if (account != user) {
      account = user;
      updatePermissions();
    }
  }

  /** Marks the client as unauthenticated, so that it must log in before running commands. */
  public void logout(User defaultUser) {
    account = defaultUser;
    setAuthenticated(false);
    updatePermissions();
  }

  /** Applies the current permissions of the client's user. Any thread may call it. */
  public void updatePermissions() {
    synchronized (session) {
      User current = account;
      session.restrict(Session.LIMITED, current != null && current.isLimited());
    }
  }

  /**
   * Whether the client may receive messages from a channel. False for keyspace notifications of a
   * database that it may not use.
   */
  public boolean mayReceive(byte[] channel) {
    User current = account;
    return current == null || !session.isLimited() || current.mayReceive(channel);
  }

  public void setAuthenticated(boolean value) {
    session.restrict(Session.UNAUTHENTICATED, !value);
    session.decoder().setAuthenticated(value);
  }
}
