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
   * Lets another node run a command with the client's permissions, and replies what that replies.
   *
   * @param from the argument of the request with which the command begins
   */
  public static void toNode(Request request, Cluster cluster, Node node, int from) {
    RespWriter command = new RespWriter();
    command.array(request.argc() - from);
    for (int i = from; i < request.argc(); i++) {
      command.bulk(request.buffer(i), request.offset(i), request.length(i));
    }
    CompletableFuture<byte[]> reply =
        cluster.senderFor(request.session()).apply(node, command.toBytes());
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

  /** Runs a long task, without blocking other clients if the client can wait. */
  public static <T> void run(
      Request request, RespWriter out, Supplier<T> task, BiConsumer<T, RespWriter> replies) {
    if (!request.mayBlock()) {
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

  /** As {@link #run}, for a task that returns an error reply, or null for OK. */
  public static void replyOk(Request request, RespWriter out, Supplier<@Nullable String> task) {
    run(
        request,
        out,
        () -> Optional.ofNullable(task.get()),
        (error, reply) -> reply.okOr(error.orElse(null)));
  }
}
