package io.hydrion.module.event.store;

import io.hydrion.util.io.OsErrors;
import java.io.IOException;

/** Thrown by a read if the node that has the events does not answer, as during a failover. */
public final class NoAnswerException extends IOException {
  private static final long serialVersionUID = 1;

  NoAnswerException(Throwable cause) {
    super("another node has not answered: " + OsErrors.withoutClasses(cause), cause);
  }
}
