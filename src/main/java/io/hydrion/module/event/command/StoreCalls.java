package io.hydrion.module.event.command;

import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.Session;
import io.hydrion.module.event.service.EventReplies;
import io.hydrion.module.event.service.EventService;
import io.hydrion.module.event.service.EventService.Operation;
import io.hydrion.module.event.store.ReadMemory.Held;
import io.hydrion.module.event.store.ReadMemory.Reader;
import io.hydrion.module.event.store.StoreReads;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** Runs the event store operations of commands in the background, while their clients wait. */
final class StoreCalls {
  /**
   * While this many bytes wait for the store, the appends of a pipeline are submitted one at a
   * time. The store would refuse them if its queue were full.
   */
  private static final long BACKLOG_BYTES = 8 << 20;

  private final EventService events;

  StoreCalls(EventService events) {
    this.events = events;
  }

  /** Finishes a command with the result of its event store operation. */
  @FunctionalInterface
  interface Finish<T> {
    void run(Request request, RespWriter out, T result);
  }

  @FunctionalInterface
  interface Read<T> {
    Held<T> run(StoreReads reads) throws IOException;
  }

  /** Suspends the client while an event store operation runs in the background. */
  <T> void await(Request request, Operation<T> operation, Finish<T> finish) {
    await(request, operation, finish, result -> {});
  }

  /**
   * Suspends the client during an event store operation. {@code release} receives the result
   * afterwards, whether or not a reply was written.
   */
  <T> void await(Request request, Operation<T> operation, Finish<T> finish, Consumer<T> release) {
    request.memory().reserveToWait();
    CompletableFuture<T> done = new CompletableFuture<>();
    request
        .suspension()
        .await(
            () -> run(operation, done),
            finishing(done, finish),
            () -> {
              if (done.state() == Future.State.SUCCESS) {
                release.accept(done.join());
              }
            });
  }

  /**
   * Submits an append, and replies with its result. Those of one pipeline are submitted together,
   * so they share a write and a sync.
   */
  <T> void replyAppended(
      Request request, Operation<CompletableFuture<T>> submit, BiConsumer<RespWriter, T> reply) {
    request.memory().reserveToWait();
    CompletableFuture<CompletableFuture<T>> submitted = new CompletableFuture<>();
    CompletableFuture<T> done = submitted.thenCompose(appended -> appended);
    request
        .suspension()
        .awaitPipelined(
            () -> {
              run(submit, submitted);
              if (events.appendsMemory() > BACKLOG_BYTES) {
                done.handle((result, failure) -> true).join();
              }
            },
            done,
            finishing(done, (again, out, result) -> reply.accept(out, result)));
  }

  private <T> void run(Operation<T> operation, CompletableFuture<T> done) {
    try {
      done.complete(operation.run(events.store()));
    } catch (IOException e) {
      events.warn(e);
      done.completeExceptionally(e);
    } catch (RuntimeException e) {
      done.completeExceptionally(e);
    }
  }

  private static <T> CommandHandler finishing(CompletableFuture<T> done, Finish<T> finish) {
    return (again, out) -> {
      if (!done.isCompletedExceptionally()) {
        finish.run(again, out, done.join());
      } else if (done.exceptionNow() instanceof CommandError error) {
        throw error;
      } else {
        out.error(EventReplies.error(done.exceptionNow()));
      }
    };
  }

  /** Reads events or a snapshot in the background, and replies with the result. */
  <T> void replyRead(Request request, Read<T> read, BiConsumer<RespWriter, T> reply) {
    Reader reader = reader(request.session());
    await(
        request,
        store -> read.run(new StoreReads(store, events.readMemory(), reader)),
        (again, out, held) -> reply.accept(out, held.value()),
        Held::close);
  }

  static Reader reader(Session session) {
    return new Reader(session.auth().flow(), () -> !session.isClosing());
  }

  /** Runs an event store operation in the background, and replies with its result. */
  <T> void reply(Request request, Operation<T> operation, BiConsumer<RespWriter, T> reply) {
    await(request, operation, (again, out, result) -> reply.accept(out, result));
  }
}
