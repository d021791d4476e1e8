package io.hydrion.module.event.http;

import io.hydrion.module.event.Selection;
import io.hydrion.module.event.StoredSnapshot;
import io.hydrion.module.event.service.EventService;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.module.event.store.ReadMemory.Held;
import io.hydrion.module.event.store.ReadMemory.Reader;
import io.hydrion.module.event.store.StoreReads;
import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.OutputBuffer;
import java.io.IOException;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Looks up data that a client wants to read, and throws {@link NoSuchElementException} if it is
 * missing.
 */
final class RequiredReads {
  private RequiredReads() {}

  /** Checks that the stream exists, unless deleted events are wanted too. */
  static void stream(EventStore store, Selection which) throws IOException {
    String stream = which.stream();
    if (stream != null && !which.includesDeleted() && store.versions(stream).expected() == 0) {
      throw new NoSuchElementException("stream not found");
    }
  }

  /**
   * Reads and encodes a snapshot, and passes it to {@code send} on the client's event loop. The
   * encoded snapshot counts as the client's memory during the handoff.
   */
  static CompletableFuture<?> snapshot(
      EventService events,
      Exchange exchange,
      String stream,
      Function<StoredSnapshot, OutputBuffer> encode,
      Consumer<OutputBuffer> send) {
    Reader reader = new Reader(exchange.flow(), () -> !exchange.isClosing());
    return events.call(
        store -> {
          StoreReads reads = new StoreReads(store, events.readMemory(), reader);
          try (Held<Optional<StoredSnapshot>> held = reads.snapshot(stream)) {
            OutputBuffer bytes =
                encode.apply(
                    held.value().orElseThrow(() -> new NoSuchElementException("no snapshot")));
            int length = bytes.length();
            exchange.hold(length);
            exchange.execute(
                () -> {
                  exchange.free(length);
                  if (!exchange.isClosing()) {
                    send.accept(bytes);
                  }
                });
          }
          return store;
        });
  }
}
