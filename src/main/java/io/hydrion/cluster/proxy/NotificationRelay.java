package io.hydrion.cluster.proxy;

import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.pubsub.PubSub;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.Copies;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.spec.ChannelAccess;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.util.Bytes;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gets the keyspace notifications of other nodes while clients of the proxy want them. Thread-safe.
 */
record NotificationRelay(ServerContext context) implements Feeds.Relay {
  private static final Logger LOG = LoggerFactory.getLogger(NotificationRelay.class);

  /** The prefixes of all keyspace notification channels. */
  private static final List<String> PREFIXES = List.of("__key", "__subkey");

  private static final int PREFIX_MAX = 8;

  /** Whether a command may subscribe to keyspace notifications. */
  static boolean isNeededBy(Request request) {
    CommandSpec command = request.command();
    boolean isPattern = command.channels() == ChannelAccess.SUBSCRIBE_PATTERNS;
    if (command.channels().subscribes() && !command.usesShardChannels()) {
      for (int i = 1; i < request.argc(); i++) {
        byte[] start = Bytes.of(request.text(i, PREFIX_MAX));
        if (mayNotify(start, isPattern)) {
          return true;
        }
      }
    }
    return false;
  }

  /** Whether a channel name or pattern may match a keyspace notification channel. */
  private static boolean mayNotify(byte[] name, boolean isPattern) {
    for (String prefix : PREFIXES) {
      int same = 0;
      while (same < prefix.length() && same < name.length && name[same] == prefix.charAt(same)) {
        same++;
      }
      if (same == prefix.length()
          || (isPattern && same < name.length && "*?[\\".indexOf(name[same]) >= 0)) {
        return true;
      }
    }
    return false;
  }

  @Override
  public String option() {
    return "cluster-notifications";
  }

  @Override
  public boolean isWanted() {
    return context.sessions().all().stream().anyMatch(NotificationRelay::listens);
  }

  private static boolean listens(Session session) {
    return session.cluster().hearsAllNodes()
        && (PubSub.isSubscribed(session, PubSub.Kind.CHANNEL, name -> mayNotify(name, false))
            || PubSub.isSubscribed(session, PubSub.Kind.PATTERN, name -> mayNotify(name, true)));
  }

  @Override
  public void deliver(byte[] push) {
    List<?> message;
    try {
      message =
          Copies.make(
              push.length,
              () ->
                  new RespReader(push, push.length).next() instanceof List<?> words
                      ? words
                      : List.of());
    } catch (NoMemoryException e) {
      LOG.warn("A keyspace event of another node is not published: {}", e.getMessage());
      return;
    }
    if (message.size() == 3
        && message.get(1) instanceof byte[] channel
        && message.get(2) instanceof byte[] payload) {
      context.pubSub().notifyFromOtherNode(channel, payload);
    }
  }
}
