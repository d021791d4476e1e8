package io.hydrion.execution.pubsub;

import io.hydrion.execution.session.Session;
import io.hydrion.memory.OwnedBytes;
import java.util.function.BooleanSupplier;

/** Sends messages to clients for a thread that runs commands. */
@FunctionalInterface
public interface MessageSender {
  /**
   * Sends a message to a client; if its own command is running, the message goes between its
   * replies.
   *
   * @param bytes taken over from the caller
   * @param wanted whether the client still wants the message when it can be sent
   */
  void deliver(Session to, OwnedBytes bytes, BooleanSupplier wanted);
}
