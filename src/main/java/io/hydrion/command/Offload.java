package io.hydrion.command;

import io.hydrion.execution.Request;
import io.hydrion.protocol.RespWriter;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Runs slow tasks of commands off the I/O thread. */
public final class Offload {
  private Offload() {}

  /** Runs a long task, without blocking other clients if the client can wait. */
  public static <T> void run(
      Request request, RespWriter out, Supplier<T> task, BiConsumer<T, RespWriter> replies) {
    if (!request.mayBlock()) {
      replies.accept(task.get(), out);
      return;
    }
    CompletableFuture<T> result = new CompletableFuture<>();
    request.await(
        () -> result.complete(task.get()), (then, reply) -> replies.accept(result.join(), reply));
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
