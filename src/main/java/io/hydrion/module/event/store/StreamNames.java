package io.hydrion.module.event.store;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.store.CheckpointReader.Step;
import io.hydrion.module.event.store.EventReader.Page;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/**
 * A page of the names of event streams. A stream is found by its first event, whose record is never
 * removed, so a cursor is a position in the event log, or a {@link Checkpoint} in a cluster.
 *
 * @param cursor where to continue; "0" at the end
 */
public record StreamNames(List<String> names, String cursor) {
  private static final String END = "0";

  static StreamNames ofStore(
      EventReader reader, String cursor, String prefix, int most, long bytesMax)
      throws IOException {
    if (!cursor.matches("[0-9]{1,18}")) {
      throw new IllegalArgumentException("invalid cursor");
    }
    Selection which = Selection.all(Long.parseLong(cursor)).withPrefix(prefix);
    Page page = reader.pageOfNames(which, most, bytesMax, record -> true);
    return new StreamNames(namesIn(page), page.isLast() ? END : Long.toString(page.next()));
  }

  /**
   * Asks the slot owners in order. The listing ends when all have reached their end within one
   * call.
   */
  static StreamNames ofCluster(
      StreamRouter router, String cursor, String prefix, int most, long bytesMax)
      throws IOException {
    Checkpoint next = Checkpoint.parse(cursor);
    List<String> names = new ArrayList<>();
    BitSet finished = new BitSet();
    for (String owner : router.owners()) {
      Selection which = Selection.cluster(next.text()).withPrefix(prefix);
      Step step = router.names(owner, which, most - names.size(), bytesMax);
      names.addAll(namesIn(step.page()));
      next = next.with(step.slots(), step.mark());
      if (!step.page().isLast() || names.stream().mapToLong(String::length).sum() > bytesMax / 2) {
        return new StreamNames(names, next.text());
      }
      finished.or(step.slots());
    }
    if (finished.cardinality() < Checkpoint.SLOTS) {
      throw new AppendException(Reason.BUSY, "some slots are not served now; try again", -1);
    }
    return new StreamNames(names, END);
  }

  private static List<String> namesIn(Page page) {
    return page.events().stream().map(Event::stream).toList();
  }
}
