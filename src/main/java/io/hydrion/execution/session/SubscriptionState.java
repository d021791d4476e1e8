package io.hydrion.execution.session;

import io.hydrion.util.ByteKey;
import java.util.LinkedHashMap;
import java.util.Map;

/** A client's subscriptions to channels and event streams. Part of a {@link Session}. */
public final class SubscriptionState {
  private final Map<ByteKey, Subscription> channels = new LinkedHashMap<>();

  private final Map<ByteKey, Subscription> patterns = new LinkedHashMap<>();

  private final Map<ByteKey, Subscription> shardChannels = new LinkedHashMap<>();

  private volatile int channelCount;

  private volatile int patternCount;

  private volatile int shardChannelCount;

  private volatile int eventSubscriptions;
  private final Session session;

  SubscriptionState(Session session) {
    this.session = session;
  }

  public Map<ByteKey, Subscription> channels() {
    return channels;
  }

  public Map<ByteKey, Subscription> patterns() {
    return patterns;
  }

  public Map<ByteKey, Subscription> shardChannels() {
    return shardChannels;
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

  /**
   * Updates the client's subscription count when it subscribes to or unsubscribes from an event
   * stream.
   */
  public synchronized void countEventSubscription(ByteKey stream, boolean isNew) {
    session.memory().countName(stream, isNew);
    eventSubscriptions += isNew ? 1 : -1;
    updateSubscribed();
  }

  /**
   * Updates the client's cached subscription counts. Call it after changing its channels, patterns
   * or shard channels.
   */
  public void updateSubscribed() {
    channelCount = channels.size();
    patternCount = patterns.size();
    shardChannelCount = shardChannels.size();
    session.restrict(Session.SUBSCRIBED, isSubscribed() && !session.isResp3());
  }
}
