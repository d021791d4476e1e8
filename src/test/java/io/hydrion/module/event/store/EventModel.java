package io.hydrion.module.event.store;

import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Selection;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** A simple reference model of the event store, implemented as a list with linear search. */
final class EventModel {
  /** The kinds of write operations on an event store. */
  enum Action {
    APPEND,
    DELETE,
    SNAPSHOT
  }

  /**
   * One operation on the event store.
   *
   * @param version the expected version or, for a snapshot, the last version that it covers
   */
  record Step(Action action, String stream, String id, long version, String data) {}

  /** An accepted operation. Its index in the model's list is its position in the event log. */
  record Entry(Step step, long version) {}

  /**
   * The outcome of an operation: either its position and version, or the reason why it was
   * rejected.
   */
  record Outcome(AppendResult where, Reason reason) {}

  final List<Entry> entries = new ArrayList<>();

  private long count(String stream) {
    return entries.stream()
        .filter(e -> e.step.action == Action.APPEND && e.step.stream.equals(stream))
        .count();
  }

  private long deletedBefore(String stream) {
    return entries.stream()
        .filter(e -> e.step.action == Action.DELETE && e.step.stream.equals(stream))
        .mapToLong(Entry::version)
        .max()
        .orElse(0);
  }

  Outcome take(Step step) {
    if (step.action == Action.SNAPSHOT) {
      long first = deletedBefore(step.stream);
      long next = count(step.stream);
      return step.version >= first && step.version < next
          ? add(step, step.version)
          : new Outcome(null, next > first ? Reason.WRONG_VERSION : Reason.STREAM_NOT_FOUND);
    }
    for (int i = 0; i < entries.size() && step.action == Action.APPEND; i++) {
      Entry before = entries.get(i);
      if (before.step.action == Action.APPEND
          && before.step.stream.equals(step.stream)
          && before.step.id.equals(step.id)) {
        return before.version < deletedBefore(step.stream)
            ? new Outcome(null, Reason.DUPLICATE_ID)
            : new Outcome(new AppendResult(i, before.version, true), null);
      }
    }
    long count = count(step.stream);
    boolean exists = count > deletedBefore(step.stream);
    if (exists && step.version == EventStore.NO_STREAM) {
      return new Outcome(null, Reason.STREAM_EXISTS);
    }
    if (!exists && (step.action == Action.DELETE || step.version == EventStore.STREAM_EXISTS)) {
      return new Outcome(null, Reason.STREAM_NOT_FOUND);
    }
    if (step.version > 0 && step.version != (exists ? count : 0)) {
      return new Outcome(null, Reason.WRONG_VERSION);
    }
    return add(step, count);
  }

  private Outcome add(Step step, long version) {
    entries.add(new Entry(step, version));
    return new Outcome(new AppendResult(entries.size() - 1, version, false), null);
  }

  /** Returns the events that a reader should see, formatted as by {@link TestStore#text}. */
  List<String> read(Selection which) {
    List<String> seen = new ArrayList<>();
    for (int i = 0; i < entries.size(); i++) {
      Entry entry = entries.get(i);
      String stream = entry.step.stream;
      long at = which.stream() == null ? i : entry.version;
      if (entry.step.action == Action.APPEND
          && entry.version >= deletedBefore(stream)
          && (which.stream() == null || which.stream().equals(stream))
          && at >= which.from()) {
        seen.add(i + " " + stream + "/" + entry.version + " " + entry.step.id);
      }
    }
    return seen;
  }

  /** Returns the data of an event stream's current snapshot, or null if it has none. */
  String snapshot(String stream) {
    return entries.reversed().stream()
        .filter(e -> e.step.action == Action.SNAPSHOT && e.step.stream.equals(stream))
        .findFirst()
        .filter(e -> e.version >= deletedBefore(stream))
        .map(e -> e.step.data)
        .filter(Objects::nonNull)
        .orElse(null);
  }
}
