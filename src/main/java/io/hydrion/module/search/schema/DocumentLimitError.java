package io.hydrion.module.search.schema;

import io.hydrion.protocol.CommandError;

/** A valid document is too large or too costly to index. */
public final class DocumentLimitError extends CommandError {
  private static final long serialVersionUID = 1;

  DocumentLimitError(String reason) {
    super(reason);
  }
}
