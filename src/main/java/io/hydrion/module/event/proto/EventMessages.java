package io.hydrion.module.event.proto;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.Descriptors.ServiceDescriptor;
import com.google.protobuf.DiscardUnknownFieldsParser;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import com.google.protobuf.UnsafeByteOperations;
import com.google.protobuf.WireFormat;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Retention;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.StoredSnapshot;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.store.EventStore;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * Converts between the messages of the gRPC service {@code eventstore.EventStore} and our types.
 */
public final class EventMessages {
  /*
   * AppendMany has its own codec. Protobuf's dynamic messages took more time than the store, and
   * could build millions of objects before anything counted them.
   */

  /** The maximum gRPC message size: enough for the largest event data plus its text fields. */
  public static final long MESSAGE_MAX = Event.DATA_MAX + (1 << 20);

  /**
   * The maximum size of a request without event data: the longest event stream name plus a few
   * numeric fields.
   */
  private static final long WITHOUT_DATA_MAX = EventRecord.TEXT_MAX + 1024;

  /** How many events a batch may have. */
  public static final int EVENTS_MAX = NewEvent.COUNT_MAX;

  private EventMessages() {}

  public static ServiceDescriptor service() {
    return Proto.getDescriptor().findServiceByName("EventStore");
  }

  /** The length of a method's longest request message. */
  public static long requestMax(MethodDescriptor method) {
    boolean hasData =
        method.isClientStreaming() || method.getInputType().findFieldByName("data") != null;
    return hasData ? MESSAGE_MAX : WITHOUT_DATA_MAX;
  }

  /**
   * Parses a client's message, without keeping fields that we do not know. Its fields of bytes are
   * views of the message.
   */
  public static <T extends Message> T parse(Parser<T> parser, ByteString message)
      throws IOException {
    CodedInputStream in = message.newCodedInput();
    in.enableAliasing(true);
    T parsed = DiscardUnknownFieldsParser.wrap(parser).parseFrom(in);
    in.checkLastTagWas(0);
    return parsed;
  }

  /**
   * Parses a batch of appends. The event count is checked first, because an event can take as
   * little as two bytes on the wire.
   */
  public static List<Append> batch(ByteString message) throws IOException {
    CodedInputStream in = message.newCodedInput();
    int events = 0;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      if (isMessage(tag, Proto.AppendBatch.EVENTS_FIELD_NUMBER)) {
        int outer = in.pushLimit(in.readRawVarint32());
        events = checked(events + countEvents(in));
        in.popLimit(outer);
      } else if (!in.skipField(tag)) {
        break;
      }
    }
    return parse(Proto.AppendBatch.parser(), message).getEventsList().stream()
        .map(Append::of)
        .toList();
  }

  /** Parses an append request, after checking that it does not have too many events. */
  public static Append append(ByteString message) throws IOException {
    checked(countEvents(message.newCodedInput()));
    return Append.of(parse(Proto.AppendRequest.parser(), message));
  }

  private static int countEvents(CodedInputStream append) throws IOException {
    int events = 0;
    for (int tag = append.readTag(); tag != 0 && append.skipField(tag); tag = append.readTag()) {
      events += isMessage(tag, Proto.AppendRequest.EVENTS_FIELD_NUMBER) ? 1 : 0;
    }
    return Math.max(1, events);
  }

  private static boolean isMessage(int tag, int field) {
    return WireFormat.getTagFieldNumber(tag) == field
        && WireFormat.getTagWireType(tag) == WireFormat.WIRETYPE_LENGTH_DELIMITED;
  }

  private static int checked(int events) throws IOException {
    if (events > EVENTS_MAX) {
      throw new IOException("a batch has more than " + EVENTS_MAX + " events");
    }
    return events;
  }

  public static Proto.AppendRequest of(String stream, List<NewEvent> events, long expectedVersion) {
    var request =
        Proto.AppendRequest.newBuilder().setStreamId(stream).setExpectedVersion(expectedVersion);
    if (events.size() == 1) {
      NewEvent event = events.getFirst();
      return request
          .setEventId(event.id())
          .setEventType(event.type())
          .setData(ByteString.copyFrom(event.data()))
          .setMetadata(event.metadata())
          .build();
    }
    for (NewEvent event : events) {
      request.addEvents(
          Proto.NewEvent.newBuilder()
              .setEventId(event.id())
              .setEventType(event.type())
              .setData(ByteString.copyFrom(event.data()))
              .setMetadata(event.metadata()));
    }
    return request.build();
  }

  /**
   * An append request copied out of its gRPC message.
   *
   * @param events empty if the message is invalid because it has both a single event and a list
   */
  public record Append(String stream, List<NewEvent> events, long expectedVersion) {
    private static Append of(Proto.AppendRequest request) {
      return new Append(
          request.getStreamId(),
          EventMessages.events(request),
          request.hasExpectedVersion() ? request.getExpectedVersion() : EventStore.ANY_VERSION);
    }

    /** Appends the events; invalid arguments also fail the future. */
    public CompletableFuture<AppendResult> submitTo(EventStore store) {
      try {
        if (events.isEmpty()) {
          throw new IllegalArgumentException(
              "send either a list of events or a single event, not both");
        }
        return store.append(stream, events, expectedVersion);
      } catch (IllegalArgumentException e) {
        return CompletableFuture.failedFuture(e);
      }
    }
  }

  private static List<NewEvent> events(Proto.AppendRequest request) {
    String id = request.getEventId();
    String type = request.getEventType();
    String metadata = request.getMetadata();
    if (request.getEventsCount() == 0) {
      return List.of(new NewEvent(id, type, request.getData().toByteArray(), metadata));
    }
    if (!(id + type + metadata).isEmpty() || !request.getData().isEmpty()) {
      return List.of();
    }
    return request.getEventsList().stream()
        .map(
            event ->
                new NewEvent(
                    event.getEventId(),
                    event.getEventType(),
                    event.getData().toByteArray(),
                    event.getMetadata()))
        .toList();
  }

  public static Proto.AppendResponse of(AppendResult where) {
    return Proto.AppendResponse.newBuilder()
        .setPosition(where.position())
        .setVersion(where.version())
        .setDuplicate(where.isDuplicate())
        .build();
  }

  public static AppendResult appended(Proto.AppendResponse message) {
    return new AppendResult(message.getPosition(), message.getVersion(), message.getDuplicate());
  }

  public static Proto.Event of(Event event) {
    return Proto.Event.newBuilder()
        .setPosition(event.position())
        .setStreamId(event.stream())
        .setVersion(event.version())
        .setData(UnsafeByteOperations.unsafeWrap(event.data()))
        .setEventId(event.id())
        .setEventType(event.type())
        .setTime(event.timeMillis())
        .setMetadata(event.metadata())
        .setDeleted(event.isDeletion())
        .setTruncated(event.isTruncation())
        .setCheckpoint(event.checkpoint())
        .setCaughtUp(event.isCaughtUp())
        .build();
  }

  public static Event event(Proto.Event message) {
    return new Event(
        message.getPosition(),
        message.getStreamId(),
        message.getVersion(),
        message.getEventId(),
        message.getEventType(),
        message.getTime(),
        message.getData().toByteArray(),
        message.getMetadata(),
        message.getDeleted(),
        message.getTruncated(),
        message.getCheckpoint());
  }

  public static Selection selection(Proto.ReadStreamRequest read) {
    return new Selection(
        read.getStreamId(),
        read.getFromVersion(),
        read.getIncludeDeleted(),
        read.getBackward(),
        Set.copyOf(read.getEventTypesList()),
        "",
        null);
  }

  public static Selection selection(Proto.ReadAllRequest read) {
    return new Selection(
        null,
        read.getFromPosition(),
        read.getIncludeDeleted(),
        read.getBackward(),
        Set.copyOf(read.getEventTypesList()),
        read.getStreamPrefix(),
        null);
  }

  public static Selection selection(Proto.SubscribeToStreamRequest read) {
    return new Selection(read.getStreamId(), read.getFromVersion(), read.getIncludeDeleted())
        .ofTypes(read.getEventTypesList());
  }

  public static Selection selection(Proto.SubscribeToAllRequest read) {
    return new Selection(
        null,
        read.getFromPosition(),
        read.getIncludeDeleted(),
        false,
        Set.copyOf(read.getEventTypesList()),
        read.getStreamPrefix(),
        read.hasClusterFrom() ? read.getClusterFrom() : null);
  }

  public static Proto.Retention of(String stream, Retention retention) {
    return Proto.Retention.newBuilder()
        .setStreamId(stream)
        .setMaxCount(retention.maxCount())
        .setMaxAgeMillis(retention.maxAgeMillis())
        .build();
  }

  public static Retention retention(Proto.Retention message) {
    return new Retention(message.getMaxCount(), message.getMaxAgeMillis());
  }

  public static Proto.Snapshot of(StoredSnapshot snapshot) {
    return Proto.Snapshot.newBuilder()
        .setStreamId(snapshot.stream())
        .setVersion(snapshot.version())
        .setData(UnsafeByteOperations.unsafeWrap(snapshot.data()))
        .setTime(snapshot.timeMillis())
        .build();
  }

  public static StoredSnapshot snapshot(Proto.Snapshot message) {
    return new StoredSnapshot(
        message.getStreamId(),
        message.getVersion(),
        message.getTime(),
        message.getData().toByteArray());
  }
}
