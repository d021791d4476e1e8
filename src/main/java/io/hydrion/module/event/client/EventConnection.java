package io.hydrion.module.event.client;

import io.hydrion.module.event.Event;
import io.vertx.core.streams.ReadStream;
import java.io.IOException;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * An open connection that delivers events.
 *
 * @param items the incoming items
 * @param toEvent extracts the event from an item; returns null if it has none
 * @param refusal supplies the server's reason for ending the connection, if any; called at the end
 * @param cancel closes the connection
 */
record EventConnection<T>(
    ReadStream<T> items,
    Function<T, @Nullable Event> toEvent,
    Supplier<@Nullable Exception> refusal,
    Runnable cancel) {
  /** The server has refused to open the connection, and would do so again. */
  static final class Refused extends IOException {
    private static final long serialVersionUID = 1;

    final Exception reason;

    Refused(Exception reason) {
      super(reason);
      this.reason = reason;
    }
  }
}
