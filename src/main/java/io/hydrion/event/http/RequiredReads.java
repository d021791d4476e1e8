package io.hydrion.event.http;

import io.hydrion.event.Selection;
import io.hydrion.event.StoredSnapshot;
import io.hydrion.event.store.EventStore;
import java.io.IOException;
import java.util.NoSuchElementException;

/**
 * Looks up data that a client wants to read, and throws {@link NoSuchElementException} if it is
 * missing.
 */
final class RequiredReads {
  private RequiredReads() {}

  /** Checks that the stream exists, unless deleted events are wanted too; returns the store. */
  static EventStore stream(EventStore store, Selection which) throws IOException {
    String stream = which.stream();
    if (stream != null && !which.includesDeleted() && store.versions(stream).count() == 0) {
      throw new NoSuchElementException("stream not found");
    }
    return store;
  }

  static StoredSnapshot snapshot(EventStore store, String stream) throws IOException {
    StoredSnapshot snapshot = store.loadSnapshot(stream);
    if (snapshot == null) {
      throw new NoSuchElementException("no snapshot");
    }
    return snapshot;
  }
}
