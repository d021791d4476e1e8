package io.hydrion.execution.session;

import io.hydrion.util.ByteKey;
import java.util.LinkedHashMap;
import java.util.Map;

/** A client's subscriptions to channels and event streams. Part of a {@link Session}. */
public final class SubscriptionState {
  final Map<ByteKey, Subscription> channels = new LinkedHashMap<>();

  final Map<ByteKey, Subscription> patterns = new LinkedHashMap<>();

  final Map<ByteKey, Subscription> shardChannels = new LinkedHashMap<>();

  volatile int channelCount;

  volatile int patternCount;

  volatile int shardChannelCount;

  private volatile int eventSubscriptions;
  private final Session session;

  SubscriptionState(Session session) {
    this.session = session;
  }

  public int channelCount() {
    return channelCount;
  }

  public int patternCount() {
    return patternCount;
  }

  public int shardChannelCount() {
    return shardChannelCount;
  }

  public boolean isSubscribed() {
    return channelCount + patternCount + shardChannelCount + eventSubscriptions > 0;
  }

  /** How many subscriptions to events the client has. */
  public int eventSubscriptions() {
    return eventSubscriptions;
  }

  /** Counts a subscription to the events of a stream that has begun or ended. */
  public synchronized void countEventSubscription(ByteKey stream, boolean isNew) {
    session.countName(stream, isNew);
    eventSubscriptions += isNew ? 1 : -1;
    updateSubscribed();
  }

  void updateSubscribed() {
    channelCount = channels.size();
    patternCount = patterns.size();
    shardChannelCount = shardChannels.size();
    session.restrict(Session.SUBSCRIBED, isSubscribed() && !session.isResp3());
  }
}
