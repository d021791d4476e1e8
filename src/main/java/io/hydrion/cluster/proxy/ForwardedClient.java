package io.hydrion.cluster.proxy;

import io.hydrion.execution.session.ClientOutput;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.tracking.Tracker;
import io.hydrion.security.acl.AclRules;
import io.hydrion.security.acl.User;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot of a client's state, taken when its commands are forwarded to another node.
 *
 * @param rules the client's ACL permissions; null if unrestricted
 * @param selects whether its commands may select another database
 * @param writer see {@link Tracker#writerId}
 */
public record ForwardedClient(
    ClientOutput output,
    boolean isResp3,
    String user,
    @Nullable AclRules rules,
    ClusterState.Acks acks,
    int database,
    boolean selects,
    long writer) {
  /**
   * Returns an unrestricted identity for internal commands, which must run regardless of any
   * client's ACL permissions.
   */
  public static ForwardedClient node(ClientOutput output, boolean isResp3) {
    return new ForwardedClient(output, isResp3, "", null, ClusterState.Acks.DEFAULT, 0, false, 0);
  }

  static ForwardedClient of(Session session) {
    return of(session, false);
  }

  static ForwardedClient of(Session session, boolean selects) {
    User user = session.auth().account();
    return new ForwardedClient(
        session.output(),
        session.isResp3(),
        session.auth().clientUser(),
        user != null && session.isLimited() ? user.rules() : null,
        session.cluster().acks(),
        session.database(),
        selects,
        Tracker.writerId(session));
  }
}
