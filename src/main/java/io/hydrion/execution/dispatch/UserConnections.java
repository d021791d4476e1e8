package io.hydrion.execution.dispatch;

import io.hydrion.execution.ServerContext;
import io.hydrion.execution.pubsub.PubSub;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.Session;
import io.hydrion.security.acl.User;
import io.hydrion.security.acl.Users;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Applies changes of users to their connections. Thread-safe. */
public final class UserConnections implements Users.Clients {
  private final ServerContext context;
  private final ClientLifecycle clients;

  public UserConnections(ServerContext context, ClientLifecycle clients) {
    this.context = context;
    this.clients = clients;
  }

  private void forEach(User user, Consumer<Session> action) {
    context.sessions().all().stream()
        .filter(session -> session.auth().account() == user)
        .forEach(action);
  }

  @Override
  public void changed(User user, @Nullable List<String> channels) {
    forEach(
        user,
        session -> {
          session.auth().updatePermissions();
          ClusterState.Forwarding elsewhere = session.cluster().forwarding();
          if (elsewhere != null) {
            elsewhere.checkPermissions();
          }
          boolean seesEvents =
              session.isLimited() && session.subscriptions().eventSubscriptions() > 0;
          if (seesEvents || (channels != null && hasForbiddenSubscription(session, channels))) {
            close(session);
          }
        });
  }

  /** Whether a client is subscribed to any channel outside the allowed list. */
  private static boolean hasForbiddenSubscription(Session session, List<String> channels) {
    for (PubSub.Kind kind : PubSub.Kind.values()) {
      boolean isPattern = kind == PubSub.Kind.PATTERN;
      if (PubSub.isSubscribed(
          session, kind, name -> !Users.allowsChannel(channels, Bytes.string(name), isPattern))) {
        return true;
      }
    }
    return false;
  }

  @Override
  public void removed(User user) {
    context.telemetry().users().forget(user);
    forEach(user, this::close);
  }

  /** Closes a connection, but not before the reply to the command that causes it. */
  private void close(Session session) {

    clients.kill(session, true);
  }
}
