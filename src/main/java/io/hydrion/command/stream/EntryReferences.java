package io.hydrion.command.stream;

import io.hydrion.execution.Request;
import io.hydrion.store.stream.StreamValue;
import org.jspecify.annotations.Nullable;

/** How to treat the references of consumer groups to entries that are to be deleted. */
enum EntryReferences {
  /** The references stay: the entry remains pending. */
  KEEP,

  /** The references are deleted with the entry. */
  DELETE,

  /** An entry that a group still references is not deleted. */
  RESPECT;

  /** The mode that KEEPREF, DELREF or ACKED stands for; null for other words. */
  static @Nullable EntryReferences at(Request request, int i) {
    if (request.is(i, "keepref")) {
      return KEEP;
    }
    if (request.is(i, "delref")) {
      return DELETE;
    }
    return request.is(i, "acked") ? RESPECT : null;
  }

  /** Whether an entry may be deleted; if so, its references are treated accordingly. */
  boolean allow(StreamValue stream, long ms, long seq) {
    return switch (this) {
      case KEEP -> true;
      case DELETE -> {
        stream.removeReferences(ms, seq);
        yield true;
      }
      case RESPECT -> !stream.isReferenced(ms, seq);
    };
  }
}
