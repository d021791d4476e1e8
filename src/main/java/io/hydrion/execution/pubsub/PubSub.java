package io.hydrion.execution.pubsub;

import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Subscription;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.ReplyTooLargeException;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.ByteKey;
import io.hydrion.util.text.Glob;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Channels, patterns and shard channels, and their subscribers. Thread-safe. */
public final class PubSub {
  private static final Logger LOG = LoggerFactory.getLogger(PubSub.class);

  /** What can be subscribed to. */
  public enum Kind {
    CHANNEL("subscribe", "unsubscribe", "message"),
    PATTERN("psubscribe", "punsubscribe", "pmessage"),
    SHARD_CHANNEL("ssubscribe", "sunsubscribe", "smessage");

    private final String subscribed;
    private final String unsubscribed;
    private final String message;

    Kind(String subscribed, String unsubscribed, String message) {
      this.subscribed = subscribed;
      this.unsubscribed = unsubscribed;
      this.message = message;
    }
  }

  /*
   * Publishers run on many threads. Each channel's messages pass through one of a fixed number of
   * locks, so that all subscribers get them in the same order. A client's subscriptions are changed
   * under its monitor, since another thread may kill it.
   *
   * A subscription begins under the locks of the channels that it can match. Otherwise a publisher
   * could visit a client twice, or miss both a client that joins a channel and one that leaves it.
   * Ending a subscription takes none of these locks, because a publisher may close a subscriber.
   *
   * A message to a client of another thread is queued there. If it were sent after the client had
   * unsubscribed, it would follow the confirmation, and the client would take it for the reply to
   * its next command. So a queued message carries its subscription and is dropped if that has
   * ended; messages queued before the client's commands were read are sent before these run.
   *
   * A command's messages and keyspace events are queued before its keys are unlocked, so
   * subscribers get them in the order of the append log, which Redisson's RLocalCachedMap relies
   * on.
   */
  private static final int LOCKS = 64;

  private final Map<ByteKey, Map<Session, Subscription>> channels = new ConcurrentHashMap<>();
  private final Map<ByteKey, Map<Session, Subscription>> patterns = new ConcurrentHashMap<>();
  private final Map<ByteKey, Map<Session, Subscription>> shardChannels = new ConcurrentHashMap<>();

  /** The connections of other nodes of a cluster that want keyspace notifications. */
  private final Set<Session> relays = new CopyOnWriteArraySet<>();

  private final AtomicInteger subscribers = new AtomicInteger();
  private final Object[] locks = new Object[LOCKS];

  public PubSub() {
    for (int i = 0; i < LOCKS; i++) {
      locks[i] = new Object();
    }
  }

  private Map<ByteKey, Map<Session, Subscription>> map(Kind kind) {
    return switch (kind) {
      case CHANNEL -> channels;
      case PATTERN -> patterns;
      case SHARD_CHANNEL -> shardChannels;
    };
  }

  private static Map<ByteKey, Subscription> own(Session session, Kind kind) {
    return switch (kind) {
      case CHANNEL -> session.subscriptions().channels();
      case PATTERN -> session.subscriptions().patterns();
      case SHARD_CHANNEL -> session.subscriptions().shardChannels();
    };
  }

  /** Subscribes a client, and confirms it. */
  public void subscribe(Session session, Kind kind, byte[] name, RespWriter out) {
    ByteKey key = new ByteKey(name);
    if (kind == Kind.PATTERN) {
      underLocks(0, () -> add(session, kind, key));
    } else {
      synchronized (lockOf(key)) {
        add(session, kind, key);
      }
    }
    confirm(session, kind, kind.subscribed, name, out);
  }

  private Object lockOf(ByteKey channel) {
    int hash = channel.hashCode();
    return locks[(hash ^ hash >>> 16) & LOCKS - 1];
  }

  private void add(Session session, Kind kind, ByteKey key) {
    synchronized (session) {
      if (own(session, kind).containsKey(key)) {
        return;
      }
      boolean first = !session.subscriptions().isSubscribed();
      Subscription subscription = new Subscription();
      own(session, kind).put(key, subscription);
      session.memory().countName(key, true);
      map(kind)
          .compute(
              key,
              (k, old) -> {
                Map<Session, Subscription> sessions = old == null ? new ConcurrentHashMap<>() : old;
                sessions.put(session, subscription);
                return sessions;
              });
      session.subscriptions().updateSubscribed();
      if (first) {
        subscribers.incrementAndGet();
      }
    }
  }

  /** Confirmations are sent even to a client that has turned replies off. */
  private static void confirm(
      Session session, Kind kind, String what, byte @Nullable [] name, RespWriter out) {
    boolean muted = out.isMuted();
    out.setMuted(false);
    out.push(3);
    out.bulk(what);
    if (name == null) {
      out.nil();
    } else {
      out.bulk(name);
    }
    out.integer(count(session, kind));
    out.setMuted(muted);
  }

  /** Unsubscribes a client, and confirms it. */
  public void unsubscribe(Session session, Kind kind, byte[] name, RespWriter out) {
    remove(session, kind, new ByteKey(name));
    confirm(session, kind, kind.unsubscribed, name, out);
  }

  /**
   * Unsubscribes a client from everything of one kind, with one confirmation each, or a single one
   * if there was nothing.
   */
  public void unsubscribeAll(Session session, Kind kind, RespWriter out) {
    List<ByteKey> all = all(session, kind);
    for (ByteKey key : all) {
      unsubscribe(session, kind, key.bytes(), out);
    }
    if (all.isEmpty()) {
      confirm(session, kind, kind.unsubscribed, null, out);
    }
  }

  private static List<ByteKey> all(Session session, Kind kind) {
    synchronized (session) {
      return List.copyOf(own(session, kind).keySet());
    }
  }

  /** Whether a client has a subscription of the given kind whose name matches the predicate. */
  public static boolean isSubscribed(Session session, Kind kind, Predicate<byte[]> fits) {
    return all(session, kind).stream().anyMatch(key -> fits.test(key.bytes()));
  }

  /**
   * Ends all subscriptions to a shard channel that has moved to another server, and notifies the
   * subscribers.
   */
  public void unsubscribeShardChannel(byte[] name) {
    Map<Session, Subscription> sessions = shardChannels.get(new ByteKey(name));
    if (sessions == null) {
      return;
    }
    for (Session session : List.copyOf(sessions.keySet())) {
      RespWriter out = new RespWriter();
      out.setResp3(session.isResp3());
      Subscription last = detach(session, Kind.SHARD_CHANNEL, new ByteKey(name));
      if (last != null) {
        confirm(session, Kind.SHARD_CHANNEL, Kind.SHARD_CHANNEL.unsubscribed, name, out);
        session
            .output()
            .send(
                out.toBytes(),
                () -> {
                  // End the subscription only when the unsubscribe notification is sent, so that
                  // messages queued before it are still delivered.
                  last.end();
                  return true;
                });
      }
    }
  }

  /** Unsubscribes a client from everything, silently. */
  public void forget(Session session) {
    relays.remove(session);
    for (Kind kind : Kind.values()) {
      for (ByteKey key : all(session, kind)) {
        remove(session, kind, key);
      }
    }
  }

  private void remove(Session session, Kind kind, ByteKey key) {
    Subscription subscription = detach(session, kind, key);
    if (subscription != null) {
      subscription.end();
    }
  }

  /**
   * Removes a subscription so that it gets no new messages, although queued ones are still sent.
   * Returns null if there is no such subscription.
   */
  private @Nullable Subscription detach(Session session, Kind kind, ByteKey key) {
    synchronized (session) {
      Subscription subscription = own(session, kind).remove(key);
      if (subscription == null) {
        return null;
      }
      session.memory().countName(key, false);
      map(kind)
          .computeIfPresent(
              key,
              (k, sessions) -> {
                sessions.remove(session);
                return sessions.isEmpty() ? null : sessions;
              });
      session.subscriptions().updateSubscribed();
      if (!session.subscriptions().isSubscribed()) {
        subscribers.decrementAndGet();
      }
      return subscription;
    }
  }

  private static int count(Session session, Kind kind) {
    return kind == Kind.SHARD_CHANNEL
        ? session.subscriptions().shardChannelCount()
        : session.subscriptions().channelCount() + session.subscriptions().patternCount();
  }

  /**
   * Sends a message to all subscribers.
   *
   * @param messenger the sender of the thread that runs the publisher's command
   * @param message the payload, which is not retained after the call
   * @return the number of clients that it was sent to
   */
  public int publish(MessageSender messenger, Kind kind, byte[] channel, ByteBuffer message) {
    return publish(messenger, kind, channel, List.of(message), to -> !to.isSentinel());
  }

  /**
   * Sends several messages to one channel. If possible, its subscribers share one buffer with all
   * of them, which takes one place in each queue. Call this within {@link #publishTogether}.
   */
  public void publishAll(
      MessageSender messenger, Kind kind, byte[] channel, List<ByteBuffer> messages) {
    if (messages.size() == 1 || mayJoin(audiences(kind, channel))) {
      publish(messenger, kind, channel, messages, to -> !to.isSentinel());
    } else {
      messages.forEach(message -> publish(messenger, kind, channel, message));
    }
  }

  /** A client with two subscriptions gets both forms of one message before the next message. */
  private static boolean mayJoin(List<Map<Session, Subscription>> audiences) {
    Set<Session> seen = new HashSet<>();
    return audiences.stream()
        .flatMap(audience -> audience.keySet().stream())
        .allMatch(to -> to.output().takesPushes() && seen.add(to));
  }

  /** Returns the subscribers of a channel, and those of each pattern that matches it. */
  private List<Map<Session, Subscription>> audiences(Kind kind, byte[] channel) {
    List<Map<Session, Subscription>> all = new ArrayList<>();
    Map<Session, Subscription> named = map(kind).get(new ByteKey(channel));
    if (named != null) {
      all.add(named);
    }
    if (hasPatterns(kind)) {
      for (Map.Entry<ByteKey, Map<Session, Subscription>> entry : patterns.entrySet()) {
        if (Glob.matches(entry.getKey().bytes(), channel)) {
          all.add(entry.getValue());
        }
      }
    }
    return all;
  }

  /** Runs a task that publishes several messages, so that no other message comes between them. */
  public void publishTogether(Runnable task) {
    underLocks(clients() == 0 ? LOCKS : 0, task);
  }

  private void underLocks(int first, Runnable task) {
    if (first == LOCKS) {
      task.run();
      return;
    }
    synchronized (locks[first]) {
      underLocks(first + 1, task);
    }
  }

  /**
   * Sends another node the keyspace notifications of changes that originate on this node, until it
   * disconnects.
   */
  public void addRelay(Session node) {
    relays.add(node);
  }

  /**
   * Publishes a keyspace notification.
   *
   * @param isReplayed whether the change originated on another server. If so, clients with
   *     cluster-wide notifications are skipped, since they get it from that server.
   */
  public void notify(MessageSender messenger, byte[] channel, byte[] text, boolean isReplayed) {
    List<ByteBuffer> message = List.of(ByteBuffer.wrap(text));
    if (isReplayed) {
      publish(
          messenger,
          Kind.CHANNEL,
          channel,
          message,
          to -> !to.cluster().hearsAllNodes() && !to.isSentinel());
      return;
    }
    publish(messenger, Kind.CHANNEL, channel, message.getFirst());
    if (!relays.isEmpty()) {
      Encoded encoded = new Encoded(Kind.CHANNEL, null, channel, message);
      for (Session node : relays) {
        OwnedBytes push = encoded.bytesOrClose(node, true);
        if (push != null) {
          node.output().send(push, () -> true);
        }
      }
      encoded.release();
    }
  }

  /**
   * Publishes another node's keyspace notification to the clients that receive cluster-wide
   * notifications.
   */
  public void notifyFromOtherNode(byte[] channel, byte[] message) {
    publishTo(to -> to.cluster().hearsAllNodes(), channel, message);
  }

  /** Publishes a message to the clients of {@code sentinel-port}, which get no others. */
  public void publishSentinelEvent(byte[] channel, byte[] message) {
    publishTo(Session::isSentinel, channel, message);
  }

  private void publishTo(Predicate<Session> audience, byte[] channel, byte[] message) {
    MessageSender sender = (to, bytes, wanted) -> to.output().send(bytes, wanted);
    publish(sender, Kind.CHANNEL, channel, List.of(ByteBuffer.wrap(message)), audience);
  }

  private int publish(
      MessageSender messenger,
      Kind kind,
      byte[] channel,
      List<ByteBuffer> messages,
      Predicate<Session> audience) {
    ByteKey key = new ByteKey(channel);
    if (!hasPatterns(kind) && !map(kind).containsKey(key)) {
      return 0;
    }
    synchronized (lockOf(key)) {
      int receivers =
          deliver(
              messenger, map(kind).get(key), new Encoded(kind, null, channel, messages), audience);
      if (hasPatterns(kind)) {
        for (Map.Entry<ByteKey, Map<Session, Subscription>> entry : patterns.entrySet()) {
          byte[] pattern = entry.getKey().bytes();
          if (Glob.matches(pattern, channel)) {
            Encoded encoded = new Encoded(Kind.PATTERN, pattern, channel, messages);
            receivers += deliver(messenger, entry.getValue(), encoded, audience);
          }
        }
      }
      return receivers;
    }
  }

  private boolean hasPatterns(Kind kind) {
    return kind == Kind.CHANNEL && !patterns.isEmpty();
  }

  private static int deliver(
      MessageSender messenger,
      @Nullable Map<Session, Subscription> to,
      Encoded message,
      Predicate<Session> audience) {
    if (to == null) {
      return 0;
    }
    message.receivers = to.size();
    int receivers = 0;
    for (Map.Entry<Session, Subscription> entry : to.entrySet()) {
      Session session = entry.getKey();
      if (audience.test(session)
          && (message.kind == Kind.SHARD_CHANNEL || session.auth().mayReceive(message.channel))) {
        OwnedBytes bytes = message.bytesOrClose(session, session.isResp3());
        if (bytes != null) {
          messenger.deliver(session, bytes, entry.getValue());
        }
        receivers++;
      }
    }
    message.release();
    return receivers;
  }

  /**
   * Messages to one channel, lazily encoded once per RESP version and buffer kind (pooled or not).
   */
  private static final class Encoded {
    /**
     * An upper bound on a message's RESP framing in bytes: the message kind, headers and line ends.
     */
    private static final int FRAMING_MAX = 64;

    private final Kind kind;
    private final byte @Nullable [] pattern;
    private final byte[] channel;
    private final List<ByteBuffer> messages;
    private long payloadBytes;
    private int receivers = 1;
    private final @Nullable OwnedBytes[] forms = new OwnedBytes[4];

    Encoded(Kind kind, byte @Nullable [] pattern, byte[] channel, List<ByteBuffer> messages) {
      this.kind = kind;
      this.pattern = pattern;
      this.channel = channel;
      this.messages = messages;
      for (ByteBuffer message : messages) {
        payloadBytes += message.remaining();
      }
    }

    /**
     * Returns the encoded message. If there is no memory, returns null and closes the receiver, so
     * that the message is not lost silently.
     */
    @Nullable OwnedBytes bytesOrClose(Session receiver, boolean resp3) {
      try {
        boolean isLarge = payloadBytes >= BufferPool.POOLED_MIN;
        return bytes(resp3, isLarge && receiver.output().takesPooled()).retain();
      } catch (ReplyTooLargeException e) {
        LOG.warn("Closing client {}: no memory for a message to it", receiver.address());
        receiver.cutOff();
        receiver.output().close(true);
        return null;
      }
    }

    private OwnedBytes bytes(boolean resp3, boolean isPooled) {
      int form = (resp3 ? 1 : 0) + (isPooled ? 2 : 0);
      OwnedBytes bytes = forms[form];
      if (bytes == null) {
        RespWriter out = write(resp3);
        if (isPooled) {
          bytes = out.finish();
        } else {
          bytes = OwnedBytes.wrap(out.toBytes());
          out.finish().release();
        }
        bytes.shareAmong(receivers);
        forms[form] = bytes;
      }
      return bytes;
    }

    private RespWriter write(boolean resp3) {
      long names = (long) channel.length + (pattern == null ? 0 : pattern.length);
      RespWriter out = RespWriter.pooled((FRAMING_MAX + names) * messages.size() + payloadBytes);
      out.setResp3(resp3);
      for (ByteBuffer message : messages) {
        out.push(pattern == null ? 3 : 4);
        out.bulk(kind.message);
        if (pattern != null) {
          out.bulk(pattern);
        }
        out.bulk(channel);
        out.bulk(message, message.position(), message.remaining());
      }
      return out;
    }

    /** Releases the publisher's references to the encoded message. Receivers keep their own. */
    void release() {
      for (OwnedBytes form : forms) {
        if (form != null) {
          form.release();
        }
      }
    }
  }

  /** How many clients would now receive a message to a channel. */
  public int receivers(Kind kind, byte[] channel) {
    int receivers = 0;
    for (Map<Session, Subscription> audience : audiences(kind, channel)) {
      receivers += audience.size();
    }
    return receivers;
  }

  /** Returns a new list of the channels that have subscribers. */
  public List<byte[]> channels(Kind kind) {
    List<byte[]> found = new ArrayList<>();
    for (ByteKey key : map(kind).keySet()) {
      found.add(key.bytes());
    }
    return found;
  }

  /** How many clients have subscribed to a channel by name. */
  public int subscribers(Kind kind, byte[] channel) {
    Map<Session, Subscription> sessions = map(kind).get(new ByteKey(channel));
    return sessions == null ? 0 : sessions.size();
  }

  /** How many different channels, patterns or shard channels have subscribers. */
  public int size(Kind kind) {
    return map(kind).size();
  }

  /** How many clients have subscribed to anything. */
  public int clients() {
    return subscribers.get();
  }
}
