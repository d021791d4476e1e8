package io.hydrion.command.stream;

import io.hydrion.execution.Request;
import io.hydrion.store.stream.StreamValue;
import org.jspecify.annotations.Nullable;

/** How to treat the references of consumer groups to entries that are to be deleted. */
enum EntryReferences {
  /** KEEPREF: consumer groups keep the deleted entry in their pending lists. */
  KEEP,

  /** DELREF: the deleted entry is also removed from all groups' pending lists. */
  DELETE,

  /** ACKED: an entry that a consumer group still references is not deleted. */
  RESPECT;

  /** Parses KEEPREF, DELREF or ACKED; returns null for any other argument. */
  static @Nullable EntryReferences at(Request request, int i) {
    if (request.is(i, "keepref")) {
      return KEEP;
    }
    if (request.is(i, "delref")) {
      return DELETE;
    }
    return request.is(i, "acked") ? RESPECT : null;
  }

  /**
   * Whether this mode allows a stream entry to be deleted. For DELREF, also removes the consumer
   * groups' references to it.
   */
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
