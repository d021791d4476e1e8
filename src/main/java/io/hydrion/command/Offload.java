package io.hydrion.command;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.Node;
import io.hydrion.execution.Request;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Runs slow tasks of commands off the I/O thread. */
public final class Offload {

  private Offload() {}

  /**
   * Runs a command on another node with the user's ACL permissions, and relays that node's reply.
   *
   * @param from the index of the request argument at which the command begins
   */
  public static void toNode(Request request, Cluster cluster, Node node, int from) {
    RespWriter command = new RespWriter();
    command.array(request.argc() - from);
    for (int i = from; i < request.argc(); i++) {
      command.bulk(request.buffer(i), request.offset(i), request.length(i));
    }
    CompletableFuture<byte[]> reply =
        cluster.proxy().senderFor(request.session()).apply(node, command.toBytes());
    request
        .suspension()
        .await(
            () -> {
              try {
                reply.get();
              } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                reply.complete(Bytes.of("-" + Errors.INTERRUPTED + "\r\n"));
              } catch (ExecutionException e) {
                throw new IllegalStateException(e);
              }
            },
            (again, out) -> out.raw(reply.join()));
  }

  /**
   * Runs a long task in the background while its client is suspended, or inline if the client
   * cannot be suspended, as in a transaction.
   */
  public static <T> void run(
      Request request, RespWriter out, Supplier<T> task, BiConsumer<T, RespWriter> replies) {
    if (!request.suspension().mayBlock()) {
      replies.accept(task.get(), out);
      return;
    }
    CompletableFuture<T> result = new CompletableFuture<>();
    request
        .suspension()
        .await(
            () -> result.complete(task.get()),
            (then, reply) -> replies.accept(result.join(), reply));
  }

  /**
   * Runs a long task like {@link #run}, and replies with the error that it returns, or with OK if
   * it returns null.
   */
  public static void replyOk(Request request, RespWriter out, Supplier<@Nullable String> task) {
    run(
        request,
        out,
        () -> Optional.ofNullable(task.get()),
        (error, reply) -> reply.okOr(error.orElse(null)));
  }
}
