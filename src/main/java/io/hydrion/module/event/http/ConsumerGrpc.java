package io.hydrion.module.event.http;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import io.hydrion.module.event.proto.EventMessages;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Serves the {@link ConsumerOperation}s over gRPC. It matches the fields of messages by their JSON
 * names.
 */
final class ConsumerGrpc {
  private ConsumerGrpc() {}

  static void serve(MethodDescriptor method, GrpcCall call, ByteString message) throws IOException {
    Map<String, List<String>> request = new HashMap<>();
    EventMessages.parse(
            DynamicMessage.getDefaultInstance(method.getInputType()).getParserForType(), message)
        .getAllFields()
        .forEach((field, value) -> request.put(field.getJsonName(), texts(value)));
    ConsumerOperation operation =
        ConsumerOperation.ALL.stream()
            .filter(each -> each.rpc().equals(method.getName()))
            .findAny()
            .orElseThrow();
    operation.run(
        call.exchange,
        request,
        response -> call.end(GrpcCall.frame(List.of(message(method.getOutputType(), response)))),
        call::fail);
  }

  private static List<String> texts(Object value) {
    return value instanceof List<?> all
        ? all.stream().map(Object::toString).toList()
        : List.of(value.toString());
  }

  private static Message message(Descriptor type, Map<?, ?> fields) {
    Message.Builder message = DynamicMessage.newBuilder(type);
    for (FieldDescriptor field : type.getFields()) {
      Object value = fields.get(field.getJsonName());
      if (value != null) {
        message.setField(field, convert(field, value));
      }
    }
    return message.build();
  }

  private static Object convert(FieldDescriptor field, Object value) {
    return switch (value) {
      case List<?> elements -> elements.stream().map(each -> convert(field, each)).toList();
      case Map<?, ?> fields -> message(field.getMessageType(), fields);
      case ByteBuffer bytes ->
          field.getType() == FieldDescriptor.Type.BYTES
              ? UnsafeByteOperations.unsafeWrap(bytes)
              : ConsumerOperation.text(bytes);
      default -> value;
    };
  }
}
