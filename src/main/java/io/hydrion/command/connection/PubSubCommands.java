package io.hydrion.command.connection;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.cluster.Cluster;
import io.hydrion.command.Help;
import io.hydrion.command.MatchPattern;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.change.PostCommandTasks;
import io.hydrion.execution.pubsub.PubSub;
import io.hydrion.execution.session.ClientMemory;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.ChannelAccess;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.util.Buffers;
import io.hydrion.util.text.Glob;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Publish/subscribe: channels, patterns of channels, shard channels. */
public final class PubSubCommands {
  /**
   * The work that a subscribed pattern may cost for each byte of a channel's name. It is limited in
   * advance, because a publisher must neither fail nor skip a subscriber.
   */
  private static final int PATTERN_STEPS_MAX = 256;

  private final PubSub pubSub;
  private final Supplier<@Nullable Cluster> currentCluster;

  public PubSubCommands(PubSub pubSub, Supplier<@Nullable Cluster> currentCluster) {
    this.pubSub = pubSub;
    this.currentCluster = currentCluster;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        row(
                "PSUBSCRIBE",
                -2,
                "pubsub",
                "2.0.0",
                PUBSUB | NOSCRIPT | LOADING | STALE | WHILE_SUBSCRIBED)
            .syntax("pattern=<pattern> [...]")
            .channels(ChannelAccess.SUBSCRIBE_PATTERNS)
            .trait(CommandTrait.SAFE_FOR_HTTP_GET)
            .complexity("O(N), N = patterns this client has")
            .trait(CommandTrait.BINDS_CONNECTION)
            .trait(CommandTrait.SENTINEL)
            .summary("Subscribes to channels that match patterns.")
            .run((request, out) -> subscribe(request, PubSub.Kind.PATTERN, out)),
        row("PUBLISH", 3, "pubsub", "2.0.0", PUBSUB | LOADING | STALE | FAST | MAY_REPLICATE)
            .syntax("channel message")
            .channels(ChannelAccess.PUBLISH)
            .complexity("O(N+M), N = subscribers of the channel, M = patterns of all clients")
            .summary("Publishes a message to a channel.")
            .run(this::publish),
        row(
                "PUNSUBSCRIBE",
                -1,
                "pubsub",
                "2.0.0",
                PUBSUB | NOSCRIPT | LOADING | STALE | WHILE_SUBSCRIBED)
            .syntax("[pattern [pattern ...]]")
            .trait(CommandTrait.NOT_RATE_LIMITED)
            .complexity("O(N+M), N = patterns this client has, M = patterns of all clients")
            .trait(CommandTrait.BINDS_CONNECTION)
            .trait(CommandTrait.SENTINEL)
            .summary("Unsubscribes from patterns.")
            .run((request, out) -> unsubscribe(request, PubSub.Kind.PATTERN, out)),
        row("SPUBLISH", 3, "pubsub", "7.0.0", PUBSUB | LOADING | STALE | FAST | MAY_REPLICATE)
            .syntax("shardchannel message")
            .keys(1, 1, 1, "NOT_KEY")
            .channels(ChannelAccess.PUBLISH)
            .complexity("O(N), N = subscribers of the shard channel")
            .summary("Publishes a message to a shard channel.")
            .run((request, out) -> publish(request, PubSub.Kind.SHARD_CHANNEL, out)),
        row(
                "SSUBSCRIBE",
                -2,
                "pubsub",
                "7.0.0",
                PUBSUB | NOSCRIPT | LOADING | STALE | WHILE_SUBSCRIBED)
            .syntax("shardchannel [shardchannel ...]")
            .keys(1, -1, 1, "NOT_KEY")
            .channels(ChannelAccess.SUBSCRIBE)
            .trait(CommandTrait.SAFE_FOR_HTTP_GET)
            .complexity("O(N), N = shard channels named")
            .trait(CommandTrait.BINDS_CONNECTION)
            .summary("Subscribes to shard channels.")
            .run(this::ssubscribe),
        row(
                "SUBSCRIBE",
                -2,
                "pubsub",
                "2.0.0",
                PUBSUB | NOSCRIPT | LOADING | STALE | WHILE_SUBSCRIBED)
            .syntax("channel [channel ...]")
            .channels(ChannelAccess.SUBSCRIBE)
            .trait(CommandTrait.SAFE_FOR_HTTP_GET)
            .complexity("O(N), N = channels named")
            .trait(CommandTrait.BINDS_CONNECTION)
            .trait(CommandTrait.SENTINEL)
            .summary("Subscribes to channels.")
            .run(this::subscribe),
        row(
                "SUNSUBSCRIBE",
                -1,
                "pubsub",
                "7.0.0",
                PUBSUB | NOSCRIPT | LOADING | STALE | WHILE_SUBSCRIBED)
            .syntax("[shardchannel [shardchannel ...]]")
            .keys(1, -1, 1, "NOT_KEY")
            .trait(CommandTrait.NOT_RATE_LIMITED)
            .complexity("O(N), N = shard channels left")
            .trait(CommandTrait.BINDS_CONNECTION)
            .summary("Unsubscribes from shard channels.")
            .run((request, out) -> unsubscribe(request, PubSub.Kind.SHARD_CHANNEL, out)),
        row(
                "UNSUBSCRIBE",
                -1,
                "pubsub",
                "2.0.0",
                PUBSUB | NOSCRIPT | LOADING | STALE | WHILE_SUBSCRIBED)
            .syntax("[channel [channel ...]]")
            .trait(CommandTrait.NOT_RATE_LIMITED)
            .complexity("O(N), N = channels left")
            .trait(CommandTrait.BINDS_CONNECTION)
            .trait(CommandTrait.SENTINEL)
            .summary("Unsubscribes from channels.")
            .run(this::unsubscribe),
        pubsub());
  }

  private CommandDefinition pubsub() {
    CommandDefinition container =
        row("PUBSUB", -2, "pubsub", "2.8.0", 0)
            .trait(CommandTrait.SAFE_FOR_HTTP_GET)
            .summary("Shows active subscriptions.")
            .container();
    container
        .sub("CHANNELS", -2, "2.8.0", PUBSUB | LOADING | STALE, "[pattern]")
        .complexity("O(N), N = channels in use")
        .summary("Lists the channels that have subscribers.")
        .run(this::channels);
    container.help("6.2.0").run(Help::subcommands);
    container
        .sub("NUMPAT", 2, "2.8.0", PUBSUB | LOADING | STALE)
        .complexity("O(1)")
        .summary("Counts the distinct patterns that clients have subscribed to.")
        .run((request, out) -> out.integer(pubSub.size(PubSub.Kind.PATTERN)));
    container
        .sub("NUMSUB", -2, "2.8.0", PUBSUB | LOADING | STALE, "[channel [channel ...]]")
        .complexity("O(N), N = channels asked for")
        .summary("Counts the subscribers of channels.")
        .run(this::numSub);
    container
        .sub("SHARDCHANNELS", -2, "7.0.0", PUBSUB | LOADING | STALE, "[pattern]")
        .complexity("O(N), N = shard channels in use")
        .summary("Lists the shard channels that have subscribers.")
        .run((request, out) -> channels(request, PubSub.Kind.SHARD_CHANNEL, out));
    container
        .sub("SHARDNUMSUB", -2, "7.0.0", PUBSUB | LOADING | STALE)
        .syntax("[shardchannel [shardchannel ...]]")
        .complexity("O(N), N = shard channels asked for")
        .summary("Counts the subscribers of shard channels.")
        .run((request, out) -> numSub(request, PubSub.Kind.SHARD_CHANNEL, out));
    return container;
  }

  private void publish(Request request, RespWriter out) {
    publish(request, PubSub.Kind.CHANNEL, out);
  }

  private void publish(Request request, PubSub.Kind kind, RespWriter out) {
    // Reserve memory for two copies of the message, one encoded in RESP2 and one in RESP3.
    request.budget().reserve(2L * request.byteCount());
    byte[] channel = request.copy(1);
    Cluster cluster = currentCluster.get();
    if (cluster != null
        && kind == PubSub.Kind.SHARD_CHANNEL
        && cluster.proxy().publishOnPrimary(request)) {
      out.integer(pubSub.receivers(kind, channel));
      return;
    }
    ByteBuffer message = message(request, 2);
    if (cluster == null || kind == PubSub.Kind.SHARD_CHANNEL) {
      request.propagation().runOnReplicas();
    } else {
      cluster.proxy().broadcast(request);
    }
    request.worker().replyFirst(() -> out.integer(deliver(request, kind, channel, message)));
  }

  /**
   * Returns an argument as a message for {@link #deliver}. It is copied only in a transaction or
   * script, where publishing is deferred.
   *
   * @throws NoMemoryException when there is no memory for the copy
   */
  private static ByteBuffer message(Request request, int i) {
    if (!request.worker().isNested()) {
      return request.buffer(i).slice(request.offset(i), request.length(i));
    }
    request.budget().reserve(request.length(i));
    byte[] copy = BufferPool.tryTakeTight(request.length(i));
    if (copy == null) {
      throw NoMemoryException.forWork(request.length(i));
    }
    Buffers.copy(request.buffer(i), request.offset(i), copy, 0, request.length(i));
    return ByteBuffer.wrap(copy, 0, request.length(i));
  }

  /**
   * Publishes a {@link #message}, at once or when the transaction or script has ended.
   *
   * @return how many clients get it
   */
  private static int deliver(
      Request request, PubSub.Kind kind, byte[] channel, ByteBuffer message) {
    PubSub pubSub = request.worker().context().pubSub();
    if (!request.worker().isNested()) {
      return pubSub.publish(request.worker(), kind, channel, message);
    }
    request.worker().changes().add(new PostCommandTasks.Message(kind, channel, message));
    return pubSub.receivers(kind, channel);
  }

  private void ssubscribe(Request request, RespWriter out) {
    if (request.session().isInTransaction()) {
      throw new CommandError("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client");
    }
    subscribe(request, PubSub.Kind.SHARD_CHANNEL, out);
  }

  private void subscribe(Request request, RespWriter out) {
    subscribe(request, PubSub.Kind.CHANNEL, out);
  }

  private void subscribe(Request request, PubSub.Kind kind, RespWriter out) {
    for (int i = 1; i < request.argc() && kind == PubSub.Kind.PATTERN; i++) {
      if (Glob.stepsPerByte(request.bytes(i), request.offset(i), request.length(i))
          > PATTERN_STEPS_MAX) {
        throw new CommandError(
            "ERR the pattern is too costly: a * may be followed by at most "
                + PATTERN_STEPS_MAX
                + " bytes before the next one");
      }
    }
    ClientMemory clients = request.worker().context().clientMemory();
    for (int i = 1; i < request.argc() && clients.mayKeepName(request.session()); i++) {
      pubSub.subscribe(request.session(), kind, request.copy(i), out);
    }
  }

  private void unsubscribe(Request request, RespWriter out) {
    unsubscribe(request, PubSub.Kind.CHANNEL, out);
  }

  private void unsubscribe(Request request, PubSub.Kind kind, RespWriter out) {
    if (request.argc() == 1) {
      pubSub.unsubscribeAll(request.session(), kind, out);
    }
    for (int i = 1; i < request.argc(); i++) {
      pubSub.unsubscribe(request.session(), kind, request.copy(i), out);
    }
  }

  private void channels(Request request, RespWriter out) {
    channels(request, PubSub.Kind.CHANNEL, out);
  }

  private void channels(Request request, PubSub.Kind kind, RespWriter out) {
    if (request.argc() > 3) {
      throw new CommandError(
          "ERR unknown subcommand or wrong number of arguments for '"
              + request.text(1)
              + "'. Try PUBSUB HELP.");
    }
    List<byte[]> found = pubSub.channels(kind);
    found.removeIf(channel -> !request.session().auth().mayReceive(channel));
    if (request.argc() == 3) {
      byte[] pattern = request.copy(2);
      found.removeIf(channel -> !MatchPattern.matches(pattern, channel));
    }
    out.array(found.size());
    found.forEach(out::bulk);
  }

  private void numSub(Request request, RespWriter out) {
    numSub(request, PubSub.Kind.CHANNEL, out);
  }

  private void numSub(Request request, PubSub.Kind kind, RespWriter out) {
    out.array((request.argc() - 2) * 2L);
    for (int i = 2; i < request.argc(); i++) {
      byte[] channel = request.copy(i);
      out.bulk(channel);
      out.integer(pubSub.subscribers(kind, channel));
    }
  }
}
