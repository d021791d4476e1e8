package io.hydrion.module.event.service;

import static io.hydrion.config.DirectiveTypes.bytes;
import static io.hydrion.config.DirectiveTypes.choice;
import static io.hydrion.config.DirectiveTypes.directoryName;
import static io.hydrion.config.DirectiveTypes.integer;

import io.hydrion.config.Directive;

/** The settings of the event store. */
public final class EventDirectives {
  public static final Directive<String> EVENTS_DIRNAME =
      directoryName("events-dirname", "events").immutable().hiddenName();
  public static final Directive<String> EVENTS_DURABILITY =
      choice("events-durability", "always", "always", "async", "everysec").immutable().hiddenName();
  public static final Directive<Integer> EVENTS_SYNC_INTERVAL =
      integer("events-sync-interval", 1, 60_000, 10).immutable().hiddenName();
  public static final Directive<Long> EVENTS_SYNC_BYTES =
      bytes("events-sync-bytes", 1, Long.MAX_VALUE, 4 << 20).immutable().hiddenName();

  private EventDirectives() {}
}
