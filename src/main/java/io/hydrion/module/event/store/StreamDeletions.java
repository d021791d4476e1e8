package io.hydrion.module.event.store;

import io.hydrion.module.event.Event;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.StreamVersions;
import io.hydrion.module.event.store.EventReader.Page;
import io.hydrion.module.event.store.ReadMemory.Held;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.List;

/**
 * Inserts deletion notices into the pages of a subscription to one event stream. The index does not
 * record deletions, only the version at which the stream now begins. A read fails if the subscriber
 * is ahead of the stream. Used by one thread at a time.
 */
final class StreamDeletions implements EventFeed.Source {
  private final EventStore store;
  private final String stream;
  private final EventFeed.Source events;

  /** The version of the last deletion reported to the subscriber. */
  private long lastReportedDeletion;

  StreamDeletions(
      EventStore store, String stream, EventFeed.Source events, long lastReportedDeletion) {
    this.lastReportedDeletion = lastReportedDeletion;
    this.store = store;
    this.stream = stream;
    this.events = events;
  }

  @Override
  public Held<Page> page(Selection which, int most) throws IOException {
    Held<Page> held = events.page(which, most);
    try {
      // Check for a deletion of the event stream only after reading the page. A deletion during the
      // read may make the page skip events, and an earlier check would miss it.
      StreamVersions versions = store.versions(stream);
      StoreReads.requireReached(which, versions.next());
      long first = versions.deletedBefore();
      boolean isDue = first > lastReportedDeletion && first >= which.from();
      return isDue ? new Held<>(upToDeletion(which, held.value(), first), held.release()) : held;
    } catch (IOException | RuntimeException e) {
      held.close();
      throw e;
    }
  }

  /**
   * Returns a page with the events that precede the deletion or, if there are none, with the
   * deletion notice itself.
   */
  private Page upToDeletion(Selection which, Page page, long first) {
    List<Event> earlier = page.events().stream().filter(event -> event.version() < first).toList();
    if (!earlier.isEmpty()) {
      return new Page(earlier, which.after(earlier.getLast()).from(), false);
    }
    lastReportedDeletion = first;
    Event deletion = new Event(-1, stream, first, "", "", 0, Bytes.EMPTY, "", true);
    return new Page(List.of(deletion), first, false);
  }
}
