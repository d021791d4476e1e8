package io.hydrion.module.table.service;

import io.hydrion.execution.Authorization;
import io.hydrion.execution.Request;
import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.service.EventReplies;
import io.hydrion.module.event.service.EventService;
import io.hydrion.module.event.store.ReadMemory;
import io.hydrion.module.event.store.StoreReads;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The events of one stream, or of all streams with a prefix. The user needs the permissions for
 * EVENT.READ or for EVENT.READALL.
 */
final class EventSource implements LiveSource {
  private static final int PAGE_EVENTS = 1024;

  /** The estimated heap size of an event and its record, without their contents. */
  private static final int EVENT_BYTES = 512;

  private final EventService events;
  private final Selection selection;
  private final List<String> flow;

  /** Opens a stream by its name, or streams by a prefix that is followed by {@code *}. */
  EventSource(EventService events, Request request, byte[] pattern) {
    this.events = events;
    flow = request.session().auth().flow();
    selection = selection(pattern);
    if (selection.stream() == null) {
      Authorization.requirePrefix(
          Authorization.keysOf(request, "event.readall"),
          Bytes.string(pattern, 0, pattern.length - 1));
    } else {
      Authorization.requireKey(Authorization.keysOf(request, "event.read"), pattern);
    }
  }

  private static Selection selection(byte[] pattern) {
    if (pattern.length > 0
        && pattern.length <= EventRecord.TEXT_MAX
        && Utf8.isValid(pattern, 0, pattern.length)) {
      String text = new String(pattern, StandardCharsets.UTF_8);
      int star = text.indexOf('*');
      if (star < 0) {
        return Selection.stream(text, 0);
      } else if (star == text.length() - 1 && star <= Selection.FILTER_MAX) {
        return Selection.all(0).withPrefix(text.substring(0, star));
      }
    }
    throw TableException.invalid(
        "events are selected by a stream's name, or by a prefix followed by *");
  }

  @Override
  public Schema.Builder fixedColumns(Type keyType) {
    return Schema.builder()
        .column("stream", keyType)
        .column("version", Type.I64)
        .column("position", Type.I64)
        .column("time", Type.TIMESTAMPTZ)
        .column("type", Type.TEXT)
        .column("id", Type.TEXT)
        .column("data", Type.TEXT)
        .nullable("metadata", Type.TEXT);
  }

  @Override
  public boolean hasFields() {
    return false;
  }

  @Override
  public void read(
      Demand demand, Budget budget, Consumer<List<byte[]>> keys, Predicate<List<byte[]>> rows) {
    ReadMemory.Reader reader = new ReadMemory.Reader(flow, () -> !isOver(budget));
    try {
      new StoreReads(events.store(), events.readMemory(), reader)
          .scan(selection, PAGE_EVENTS, page -> readPage(page, budget.child(), rows));
    } catch (IOException | AppendException e) {
      budget.checkDeadline();
      throw new CommandError(EventReplies.error(e));
    }
  }

  private static boolean isOver(Budget budget) {
    try {
      budget.checkDeadline();
      return false;
    } catch (BudgetException e) {
      return true;
    }
  }

  private static boolean readPage(List<Event> page, Budget memory, Predicate<List<byte[]>> rows) {
    memory.reserve(
        page.stream()
            .mapToLong(event -> EVENT_BYTES + event.data().length + 2L * event.metadata().length())
            .sum());
    memory.check();
    boolean wantsMore =
        page.stream()
            .filter(event -> !event.isCheckpoint() && !event.isTruncation() && !event.isDeletion())
            .map(EventSource::record)
            .allMatch(rows);
    memory.releaseAll();
    return wantsMore;
  }

  private static List<byte[]> record(Event event) {
    List<byte[]> record =
        new ArrayList<>(List.of(Bytes.utf8(event.stream()), Bytes.of("data"), event.data()));
    add("version", event.version(), record);
    add("position", event.position(), record);
    add("time", Instant.ofEpochMilli(event.timeMillis()), record);
    add("type", event.type(), record);
    add("id", event.id(), record);
    if (!event.metadata().isEmpty()) {
      add("metadata", event.metadata(), record);
    }
    return record;
  }

  private static void add(String field, Object value, List<byte[]> record) {
    record.add(Bytes.of(field));
    record.add(Bytes.utf8(value.toString()));
  }
}
