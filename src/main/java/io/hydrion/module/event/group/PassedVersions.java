package io.hydrion.module.event.group;

import io.hydrion.module.event.segment.EventRecord;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * Tells a repair which versions of event streams a consumer group's record refers to, so that they
 * are not used again. It takes the records in order. Not thread-safe.
 */
public final class PassedVersions implements Function<EventRecord, Map<String, Long>> {
  /** The settings in each group's latest base record. */
  private final Map<String, GroupSettings> settings = new HashMap<>();

  /** Returns, for each event stream, the version after the last one that the record refers to. */
  @Override
  public Map<String, Long> apply(EventRecord record) {
    GroupSettings known = settings.get(record.streamName());
    GroupState state = null;
    try {
      if (record.version() == 0) {
        state = GroupRecord.read(List.of(record.data()));
      } else if (known != null) {
        state = GroupRecord.readChange(known, record.data());
      }
    } catch (IOException e) {
      // The server reports an invalid record when it loads the group.
    }
    if (state == null) {
      return Map.of();
    }
    settings.put(record.streamName(), state.settings);
    return state.passedVersions();
  }
}
