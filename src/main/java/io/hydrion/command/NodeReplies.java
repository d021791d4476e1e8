package io.hydrion.command;

import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.Node;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespReader;
import io.hydrion.util.Bytes;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * Asks several nodes at once, with a client's permissions, and collects their replies. A node that
 * does not answer has an error as its reply. Used by one thread at a time.
 */
public final class NodeReplies {
  private static final byte[] SILENT = Bytes.of("-TRYAGAIN A node has not answered in time\r\n");
  private static final byte[] INTERRUPTED = Bytes.of("-" + Errors.INTERRUPTED + "\r\n");

  private final BiFunction<Node, byte[], CompletableFuture<byte[]>> sender;
  private final Map<Node, CompletableFuture<byte[]>> replies = new LinkedHashMap<>();
  private final long timeoutSeconds;

  public NodeReplies(Request request, Cluster cluster, long timeoutSeconds) {
    sender = cluster.proxy().senderFor(request.session());
    this.timeoutSeconds = timeoutSeconds;
  }

  /** Sends a command in RESP to a node, which may be this one. */
  public void ask(Node node, byte[] command) {
    replies.put(
        node,
        sender.apply(node, command).completeOnTimeout(SILENT, timeoutSeconds, TimeUnit.SECONDS));
  }

  /** Suspends the client until all replies are there. The handler must not reply. */
  public void await(Request request, CommandHandler then) {
    request.suspension().awaitQuery(this::awaitAll, then, () -> {}, this::cancel);
  }

  private void awaitAll() {
    try {
      CompletableFuture.allOf(replies.values().toArray(CompletableFuture[]::new)).get();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      cancel();
    } catch (ExecutionException e) {
      throw new IllegalStateException(e);
    }
  }

  private void cancel() {
    replies.values().forEach(reply -> reply.complete(INTERRUPTED));
  }

  /** Visits the replies, as {@link RespReader} returns them. */
  public void forEach(BiConsumer<Node, @Nullable Object> visitor) {
    replies.forEach(
        (node, reply) ->
            visitor.accept(node, new RespReader(reply.join(), reply.join().length).next()));
  }

  /** Returns the fields of a map in a reply. In RESP2 that is a list of names and values. */
  public static Map<String, Object> fields(@Nullable Object reply) {
    Map<String, Object> fields = new LinkedHashMap<>();
    if (reply instanceof Map<?, ?> map) {
      map.forEach((name, value) -> fields.put((String) name, value));
    } else {
      List<?> flat = (List<?>) requireNonNull(reply);
      for (int i = 0; i < flat.size(); i += 2) {
        fields.put(Bytes.string((byte[]) flat.get(i)), flat.get(i + 1));
      }
    }
    return fields;
  }
}
