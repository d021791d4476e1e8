package io.hydrion.cluster;

import io.hydrion.access.Rights;
import io.hydrion.access.User;
import io.hydrion.session.Outlet;
import io.hydrion.session.Session;
import org.jspecify.annotations.Nullable;

/**
 * The client for which another node runs commands, as it was when it sent them.
 *
 * @param rights null: it may do everything
 */
public record Caller(
    Outlet outlet, boolean isResp3, String user, @Nullable Rights rights, Session.Acks acks) {
  static Caller of(Session s) {
    User user = s.account();
    return new Caller(
        s.outlet(),
        s.isResp3(),
        s.user(),
        user != null && s.isLimited() ? user.rights() : null,
        s.acks());
  }
}
