package io.hydrion.event.client;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.Descriptors.ServiceDescriptor;
import com.google.protobuf.DynamicMessage;
import io.hydrion.event.AppendResult;
import io.hydrion.event.Event;
import io.hydrion.event.NewEvent;
import io.hydrion.event.StoredSnapshot;
import io.hydrion.event.store.EventStore;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/** The gRPC service {@code eventstore.EventStore} and its messages, as its file describes them. */
public final class EventMessages {
  private static final String FILE = "eventstore.proto";

  private static final ServiceDescriptor SERVICE = describe();

  /** Fits an event with the largest data, and its names. */
  public static final long MESSAGE_MAX = Event.DATA_MAX + (1 << 20);

  private EventMessages() {}

  private static ServiceDescriptor describe() {
    try (InputStream in = EventMessages.class.getResourceAsStream(FILE)) {
      byte[] text = Objects.requireNonNull(in).readAllBytes();
      return ProtoFile.parse(FILE, new String(text, StandardCharsets.UTF_8))
          .findServiceByName("EventStore");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  public static ServiceDescriptor service() {
    return SERVICE;
  }

  static MethodDescriptor method(String name) {
    return SERVICE.findMethodByName(name);
  }

  /** A message of these fields: name, value, name, value. */
  public static DynamicMessage message(Descriptor type, Object... fields) {
    DynamicMessage.Builder message = DynamicMessage.newBuilder(type);
    for (int i = 0; i < fields.length; i += 2) {
      message.setField(type.findFieldByName((String) fields[i]), fields[i + 1]);
    }
    return message.build();
  }

  private static Object field(DynamicMessage message, String name) {
    return message.getField(message.getDescriptorForType().findFieldByName(name));
  }

  public static String text(DynamicMessage message, String field) {
    return (String) field(message, field);
  }

  public static long number(DynamicMessage message, String field) {
    return ((Number) field(message, field)).longValue();
  }

  public static boolean flag(DynamicMessage message, String field) {
    return (Boolean) field(message, field);
  }

  public static byte[] bytes(DynamicMessage message, String field) {
    return ((ByteString) field(message, field)).toByteArray();
  }

  // ---- appending

  /** The version that a request expects; any version if unspecified. */
  public static long expectedVersion(DynamicMessage request) {
    boolean isExpecting =
        request.hasField(request.getDescriptorForType().findFieldByName("expected_version"));
    return isExpecting ? number(request, "expected_version") : EventStore.ANY_VERSION;
  }

  /** Appends the event of a request; invalid arguments also fail the future. */
  public static CompletableFuture<AppendResult> append(EventStore store, DynamicMessage request) {
    try {
      NewEvent event =
          new NewEvent(
              text(request, "event_id"), text(request, "event_type"), bytes(request, "data"));
      return store.append(text(request, "stream_id"), event, expectedVersion(request));
    } catch (IllegalArgumentException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  // ---- conversion to and from messages

  /** The message for where something was appended. */
  public static DynamicMessage of(AppendResult where) {
    return message(
        method("Append").getOutputType(),
        "position",
        where.position(),
        "version",
        where.version(),
        "duplicate",
        where.isDuplicate());
  }

  static AppendResult appended(DynamicMessage message) {
    return new AppendResult(
        number(message, "position"), number(message, "version"), flag(message, "duplicate"));
  }

  /** The message for an event. */
  public static DynamicMessage of(Event event) {
    return message(
        method("ReadAll").getOutputType(),
        "position",
        event.position(),
        "stream_id",
        event.stream(),
        "version",
        event.version(),
        "data",
        ByteString.copyFrom(event.data()),
        "event_id",
        event.id(),
        "event_type",
        event.type(),
        "time",
        event.timeMillis(),
        "deleted",
        event.isDeletion());
  }

  static Event event(DynamicMessage message) {
    return new Event(
        number(message, "position"),
        text(message, "stream_id"),
        number(message, "version"),
        text(message, "event_id"),
        text(message, "event_type"),
        number(message, "time"),
        bytes(message, "data"),
        flag(message, "deleted"));
  }

  /** The message for a snapshot. */
  public static DynamicMessage of(StoredSnapshot snapshot) {
    return message(
        method("LoadSnapshot").getOutputType(),
        "stream_id",
        snapshot.stream(),
        "version",
        snapshot.version(),
        "data",
        ByteString.copyFrom(snapshot.data()),
        "time",
        snapshot.timeMillis());
  }

  static StoredSnapshot snapshot(DynamicMessage message) {
    return new StoredSnapshot(
        text(message, "stream_id"),
        number(message, "version"),
        number(message, "time"),
        bytes(message, "data"));
  }
}
