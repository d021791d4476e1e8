package io.hydrion.module.event.http;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.Descriptors.ServiceDescriptor;
import com.google.protobuf.DynamicMessage;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.proto.EventMessages;
import io.hydrion.module.event.proto.Proto;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.server.http.HttpServerFixture;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClient;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpVersion;
import io.vertx.core.net.SocketAddress;
import io.vertx.grpc.client.GrpcClient;
import io.vertx.grpc.client.GrpcClientOptions;
import io.vertx.grpc.client.GrpcClientRequest;
import io.vertx.grpc.client.GrpcClientResponse;
import io.vertx.grpc.common.GrpcMessageDecoder;
import io.vertx.grpc.common.GrpcMessageEncoder;
import io.vertx.grpc.common.GrpcStatus;
import io.vertx.grpc.common.ServiceMethod;
import io.vertx.grpc.common.ServiceName;
import java.io.IOException;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the event store's gRPC API. */
@Timeout(180)
class EventGrpcTest {
  private static final int WAIT_SECONDS = 60;

  private final HttpServerFixture http = new HttpServerFixture();
  private final Vertx vertx = Vertx.vertx();
  private final GrpcClient client =
      GrpcClient.client(vertx, new GrpcClientOptions().setMaxMessageSize(4 << 20));
  private final ServiceDescriptor service = EventMessages.service();

  @AfterEach
  void close() {
    await(client.close());
    await(vertx.close());
    http.close();
  }

  private static <T> T await(Future<T> future) {
    return future
        .toCompletionStage()
        .toCompletableFuture()
        .orTimeout(WAIT_SECONDS, TimeUnit.SECONDS)
        .join();
  }

  private static Object field(DynamicMessage message, String name) {
    return message.getField(message.getDescriptorForType().findFieldByName(name));
  }

  /**
   * Starts a gRPC call with a request that has the given fields.
   *
   * @param events receives each response message
   */
  private Future<GrpcClientResponse<DynamicMessage, DynamicMessage>> begin(
      Consumer<Object> events, String name, Object... fields) {
    Descriptor input = service.findMethodByName(name).getInputType();
    return open(name)
        .compose(request -> request.send(message(input, fields)))
        .onSuccess(response -> response.handler(events::accept));
  }

  private Future<GrpcClientRequest<DynamicMessage, DynamicMessage>> open(String name) {
    return open(client, name);
  }

  private Future<GrpcClientRequest<DynamicMessage, DynamicMessage>> open(
      GrpcClient connection, String name) {
    MethodDescriptor method = service.findMethodByName(name);
    return connection.request(
        server(),
        ServiceMethod.client(
            ServiceName.create(service.getFullName()),
            name,
            GrpcMessageEncoder.encoder(),
            GrpcMessageDecoder.decoder(DynamicMessage.getDefaultInstance(method.getOutputType()))));
  }

  private SocketAddress server() {
    return SocketAddress.inetSocketAddress(http.server.httpPort(), "127.0.0.1");
  }

  /**
   * Runs a gRPC call to completion. Returns all response messages, followed by the status and the
   * status message, if any.
   */
  private List<Object> call(String name, Object... fields) {
    List<Object> all = new ArrayList<>();
    var response =
        await(
            begin(all::add, name, fields)
                .compose(began -> began.end().transform(ended -> Future.succeededFuture(began))));
    all.add(response.status().name());
    if (response.statusMessage() != null) {
      all.add(response.statusMessage());
    }
    return all;
  }

  private String append(String stream, String id, Object... more) {
    Object[] fields = new Object[6 + more.length];
    System.arraycopy(
        new Object[] {"stream_id", stream, "event_id", id, "data", ByteString.copyFromUtf8(id)},
        0,
        fields,
        0,
        6);
    System.arraycopy(more, 0, fields, 6, more.length);
    List<Object> reply = call("Append", fields);
    return reply.getFirst() instanceof DynamicMessage place
        ? field(place, "position") + " " + field(place, "version")
        : reply.getFirst().toString() + " " + reply.getLast();
  }

  private static String text(Object event) {
    DynamicMessage message = (DynamicMessage) event;
    return field(message, "position")
        + " "
        + field(message, "stream_id")
        + "/"
        + field(message, "version")
        + " "
        + ((ByteString) field(message, "data")).toStringUtf8();
  }

  @Test
  void append_andItsErrors() {
    assertThat(append("a", "1", "expected_version", -2L)).isEqualTo("NOT_FOUND stream not found");
    assertThat(append("a", "1", "expected_version", 0L)).isEqualTo("0 0");
    assertThat(append("a", "1", "expected_version", 0L)).isEqualTo("0 0");
    assertThat(append("a", "2", "expected_version", 0L))
        .isEqualTo("ALREADY_EXISTS stream already exists, the current version is 1");
    assertThat(append("a", "2", "expected_version", 7L))
        .isEqualTo("FAILED_PRECONDITION wrong expected version, the current version is 1");
    assertThat(append("a", "2")).isEqualTo("1 1");
    assertThat(append("", "2")).startsWith("INVALID_ARGUMENT ");
  }

  @Test
  void appendMany_respondsToEachBatch_inOrder() throws Exception {
    BlockingQueue<String> responses = new LinkedBlockingQueue<>();
    var request = await(open("AppendMany"));
    request
        .response()
        .onSuccess(
            response -> {
              response.handler(
                  results -> responses.add(results.toString().replaceAll("\\s+", " ")));
              response.endHandler(end -> responses.add("end " + response.status().name()));
            });
    MethodDescriptor method = service.findMethodByName("AppendMany");
    FieldDescriptor events = method.getInputType().findFieldByName("events");
    for (int i = 0; i < 2; i++) {
      DynamicMessage.Builder batch = DynamicMessage.newBuilder(method.getInputType());
      for (String stream : new String[] {"a", "b", ""}) {
        batch.addRepeatedField(
            events, message(events.getMessageType(), "stream_id", stream, "expected_version", 0L));
      }
      request.write(batch.build());
    }
    assertThat(next(responses))
        .matches("results \\{ \\} results \\{ position: 1 \\} results \\{ refusal: \"INVALID\" .*");
    assertThat(next(responses))
        .contains("refusal: \"STREAM_EXISTS\"", "stream already exists", "current_version: 1");
    request.end();
    assertThat(next(responses)).isEqualTo("end OK");
  }

  @Test
  void append_ofALongEvent_isTaken() {
    ByteString data = ByteString.copyFrom(new byte[2 << 20]);
    assertThat(call("Append", "stream_id", "a", "data", data)).last().isEqualTo("OK");
    assertThat(field((DynamicMessage) call("ReadAll").getFirst(), "data")).isEqualTo(data);
  }

  @Test
  void read_streamAndAll() {
    for (int i = 0; i < 600; i++) {
      http.server.client().call("EVENT.APPEND", i % 2 == 0 ? "a" : "b", "" + i);
    }
    List<Object> all = call("ReadAll", "from_position", 1L);
    assertThat(all).hasSize(600).last().isEqualTo("OK");
    assertThat(text(all.getFirst())).isEqualTo("1 b/0 1");
    List<Object> one = call("ReadStream", "stream_id", "a", "from_version", 298L);
    assertThat(one.stream().limit(2).map(EventGrpcTest::text))
        .containsExactly("596 a/298 596", "598 a/299 598");
    assertThat(one).hasSize(3);
    assertThat(call("ReadStream", "stream_id", "never"))
        .containsExactly("NOT_FOUND", "stream not found");
    assertThat(call("ReadAll", "from_position", -1L)).first().isEqualTo("INVALID_ARGUMENT");
  }

  @Test
  void subscribe_catchesUpAndGoesOnLive() throws Exception {
    append("a", "1");
    BlockingQueue<String> all = subscribe("SubscribeToAll");
    BlockingQueue<String> one = subscribe("SubscribeToStream", "stream_id", "b");
    append("a", "2");
    append("b", "3");
    assertThat(next(all)).isEqualTo("0 a/0 1");
    assertThat(next(all)).isEqualTo("1 a/1 2");
    assertThat(next(all)).isEqualTo("2 b/0 3");
    assertThat(next(one)).isEqualTo("2 b/0 3");
  }

  @Test
  void streams_areListed_polled_andCaughtUpWith() throws Exception {
    append("a", "1");
    assertThat(call("ListStreams").toString()).contains("cursor: \"0\"", "streams: \"a\"");
    assertThat(call("PollStream", "stream_id", "a", "block_millis", 0L).toString())
        .contains("event_id: \"1\"", "data: \"1\"", "checkpoint: \"1\"");
    assertThat(call("PollStream")).startsWith("INVALID_ARGUMENT");
    BlockingQueue<String> events = new LinkedBlockingQueue<>();
    await(begin(event -> events.add(event.toString()), "SubscribeToAll", "with_caught_up", true));
    assertThat(next(events)).doesNotContain("caught_up");
    assertThat(next(events)).contains("caught_up: true");
    call("Delete", "stream_id", "a");
    assertThat(call("PollAll", "from", "1", "include_deleted", true).toString())
        .contains("deleted: true");
    assertThat(append("a", "1")).startsWith("ALREADY_EXISTS");
  }

  private String onGroup(String method, Object... fields) {
    return call(method, Stream.concat(Stream.of("group", "g"), Stream.of(fields)).toArray())
        .toString();
  }

  @Test
  void group_hasAllOperations() {
    List.of("a", "b", "c").forEach(stream -> append(stream, "1"));
    assertThat(onGroup("GetGroup")).contains("NOT_FOUND");
    onGroup("CreateGroup", "timeout_millis", 600_000L, "max_deliveries", 3L);
    assertThat(onGroup("CreateGroup")).contains("ALREADY_EXISTS");
    assertThat(onGroup("ReadGroup", "consumer", "w", "block_millis", 0L))
        .contains("stream_id: \"c\"", "data: \"1\"", "deliveries: 1");
    assertThat(onGroup("ListPending")).contains("consumer: \"w\"");
    assertThat(onGroup("Extend", "consumer", "w", "positions", List.of(2L))).contains("count: 1");
    assertThat(onGroup("Ack", "consumer", "w", "positions", List.of(2L))).contains("count: 1");
    onGroup("Nack", "consumer", "w", "positions", List.of(0L, 1L), "park", true);
    assertThat(call("ListGroups").toString())
        .contains("timeout_millis: 600000", "max_deliveries: 3", "parked: 2");
    assertThat(onGroup("ListParked", "from", 1L)).contains("\"b\"").doesNotContain("\"a\"");
    assertThat(onGroup("DiscardParked", "positions", List.of(0L))).contains("count: 1");
    assertThat(onGroup("ReplayParked", "all", true)).contains("count: 1");
    onGroup("AlterGroup", "max_deliveries", 0L);
    onGroup("MoveGroup", "from", "2");
    assertThat(onGroup("GetGroup"))
        .contains("timeout_millis: 600000", "position: 2")
        .doesNotContain("max_deliveries");
    assertThat(onGroup("DestroyGroup")).contains("count: 1");
  }

  private BlockingQueue<String> subscribe(String name, Object... fields) {
    BlockingQueue<String> events = new LinkedBlockingQueue<>();
    await(begin(event -> events.add(text(event)), name, fields));
    return events;
  }

  private static String next(BlockingQueue<String> events) throws InterruptedException {
    return events.poll(WAIT_SECONDS, TimeUnit.SECONDS);
  }

  @Test
  void grpc_wrongMessages_endTheCallWithAStatus() {
    for (String method : List.of("Append", "AppendMany")) {
      assertThat(status(method, "identity", new byte[] {10, 63})).isEqualTo("INVALID_ARGUMENT");
    }
    byte[] append = {10, 1, 'a'};
    assertThat(status("Append", "identity", append, append)).isEqualTo("INVALID_ARGUMENT");
    assertThat(http.get("/all")).isEqualTo("200 ");
    assertThat(status("Append", "gzip", append)).isEqualTo("OK");
    assertThat(status("Append", "gzip", new byte[20 << 20])).isEqualTo("RESOURCE_EXHAUSTED");
    byte[] tooMany = Bytes.of("\n\0".repeat(EventMessages.EVENTS_MAX + 1));
    assertThat(status("AppendMany", "identity", tooMany)).isEqualTo("INVALID_ARGUMENT");
  }

  @Test
  void grpc_requestThatEndsWithinAMessage_fails() {
    HttpClient raw =
        vertx.createHttpClient(
            new HttpClientOptions()
                .setProtocolVersion(HttpVersion.HTTP_2)
                .setHttp2ClearTextUpgrade(false));
    byte[] truncated = {0, 0, 0, 0, 9, 10};
    String status =
        await(
            raw.request(
                    HttpMethod.POST,
                    http.server.httpPort(),
                    "127.0.0.1",
                    "/eventstore.EventStore/AppendMany")
                .compose(
                    request ->
                        request
                            .putHeader("content-type", "application/grpc")
                            .send(Buffer.buffer(truncated)))
                .map(response -> response.getHeader("grpc-status")));
    assertThat(status).isEqualTo(Integer.toString(GrpcStatus.INVALID_ARGUMENT.code));
    await(raw.close());
  }

  @Test
  void grpc_messagesWithoutData_areShort() {
    String longest = "e".repeat(EventRecord.TEXT_MAX);
    for (String encoding : List.of("identity", "gzip")) {
      assertThat(status("ReadStream", encoding, read(longest))).isEqualTo("NOT_FOUND");
      assertThat(status("ReadStream", encoding, read(longest + "e"))).isEqualTo("INVALID_ARGUMENT");
      assertThat(status("ReadStream", encoding, read(longest + longest)))
          .isEqualTo("RESOURCE_EXHAUSTED");
    }
  }

  private static byte[] read(String stream) {
    return Proto.ReadStreamRequest.newBuilder().setStreamId(stream).build().toByteArray();
  }

  @Test
  void grpc_compressedBatches_keepTheirOrder() {
    byte[][] batches = new byte[40][];
    for (int i = 0; i < batches.length; i++) {
      NewEvent event = new NewEvent("", "", new byte[i % 3 == 0 ? 1 << 20 : 1]);
      batches[i] =
          Proto.AppendBatch.newBuilder()
              .addEvents(EventMessages.of("a", List.of(event), i))
              .build()
              .toByteArray();
    }
    assertThat(status("AppendMany", "gzip", batches)).isEqualTo("OK");
    assertThat(call("ReadStream", "stream_id", "a", "from_version", 38L)).hasSize(3).endsWith("OK");
  }

  /** Sends raw messages in a gRPC call and returns the call's status. */
  private String status(String method, String encoding, byte[]... messages) {
    return await(
            client
                .request(server())
                .compose(
                    request -> {
                      request.serviceName(ServiceName.create(service.getFullName()));
                      request.methodName(method).encoding(encoding);
                      for (byte[] message : messages) {
                        request.write(Buffer.buffer(message));
                      }
                      request.end();
                      return request.response();
                    })
                .compose(response -> response.end().otherwiseEmpty().map(end -> response.status())))
        .name();
  }

  @Test
  void grpc_cancelledSubscriptions_leaveNoSessionBehind() {
    append("a", "1");
    long clients = http.info("connected_clients");
    for (int i = 0; i < 20; i++) {
      var request = await(open("SubscribeToAll"));
      Descriptor input = service.findMethodByName("SubscribeToAll").getInputType();
      await(request.send(message(input)));
      request.cancel();
      append("a", "1");
    }
    Awaitility.await().until(() -> http.info("connected_clients") < clients + 10);
  }

  @Test
  @Integration
  void grpc_manyCancelledCalls_leaveTheOtherCallsOfTheConnectionAlone() {
    BlockingQueue<Object> events = new LinkedBlockingQueue<>();
    var subscription = await(begin(events::add, "SubscribeToAll"));
    Descriptor input = service.findMethodByName("SubscribeToAll").getInputType();
    for (int i = 0; i < 300; i++) {
      var request = await(open("SubscribeToAll"));
      await(request.send(message(input)));
      request.cancel();
    }
    append("a", "1");
    Awaitility.await().until(() -> !events.isEmpty() || subscription.end().isComplete());
    assertThat(events).hasSize(1);
  }

  @Test
  @Integration
  void grpc_readsAndSubscriptions_failWhenAFullSyncReplacesTheEvents() throws IOException {
    for (int i = 0; i < 40; i++) {
      http.server.client().call("EVENT.APPEND", "a", "x".repeat(500_000));
    }
    var subscription = await(begin(event -> {}, "SubscribeToStream", "stream_id", "b"));
    GrpcClient other = GrpcClient.client(vertx, new GrpcClientOptions().setMaxMessageSize(4 << 20));
    Descriptor input = service.findMethodByName("ReadAll").getInputType();
    var read =
        await(
            open(other, "ReadAll")
                .compose(request -> request.send(message(input)))
                .map(response -> response.handler(event -> {}).pause()));
    try (HttpServerFixture primary = new HttpServerFixture("repl-diskless-sync-delay", "0");
        Socket plain = http.getWithoutReading("/streams/a", 1)) {
      assertThat(plain.getInputStream().readNBytes(12)).asString().isEqualTo("HTTP/1.1 200");
      primary.server.client().call("EVENT.APPEND", "c", "1");
      http.server.client().call("REPLICAOF", "127.0.0.1", Integer.toString(primary.server.port()));
      await(subscription.end().otherwiseEmpty());
      read.resume();
      await(read.end().otherwiseEmpty());
      // Over HTTP/1.1, the connection closes without the last chunk.
      assertThat(Bytes.string(plain.getInputStream().readAllBytes()).endsWith("\r\n0\r\n\r\n"))
          .isFalse();
    }
    assertThat(read.status()).isEqualTo(GrpcStatus.UNAVAILABLE);
    assertThat(subscription.status()).isEqualTo(GrpcStatus.UNAVAILABLE);
    await(other.close());
  }

  @Test
  void grpc_health_ownAndStandard() {
    assertThat(field((DynamicMessage) call("Health").getFirst(), "status")).isEqualTo("ok");
    assertThat(raw("grpc.health.v1.Health", "Check", new byte[0]).getBytes())
        .containsExactly(8, 1); // the protobuf encoding of the status SERVING
  }

  @Test
  void grpc_health_failsWhileTheServerIsNotReady() {
    http.server.client().call("CONFIG", "SET", "replica-serve-stale-data", "no");
    http.server.client().call("REPLICAOF", "127.0.0.1", Integer.toString(TestPorts.free()));
    assertThat(raw("grpc.health.v1.Health", "Check", new byte[0]).getBytes())
        .containsExactly(8, 2); // the protobuf encoding of the status NOT_SERVING
    assertThat(call("Health").getFirst()).isEqualTo("UNAVAILABLE");
  }

  @Test
  void grpc_healthWatch_reportsEachChange() throws InterruptedException {
    BlockingQueue<Byte> statuses = new LinkedBlockingQueue<>();
    await(
        client
            .request(server())
            .compose(
                request ->
                    request
                        .serviceName(ServiceName.create("grpc.health.v1.Health"))
                        .methodName("Watch")
                        .send(Buffer.buffer()))
            .map(response -> response.handler(status -> statuses.add(status.getByte(1)))));
    assertThat(statuses.poll(20, TimeUnit.SECONDS)).as("SERVING").isEqualTo((byte) 1);
    http.server.client().call("CONFIG", "SET", "replica-serve-stale-data", "no");
    http.server.client().call("REPLICAOF", "127.0.0.1", Integer.toString(TestPorts.free()));
    assertThat(statuses.poll(20, TimeUnit.SECONDS)).as("NOT_SERVING").isEqualTo((byte) 2);
    http.server.client().call("REPLICAOF", "NO", "ONE");
    assertThat(statuses.poll(20, TimeUnit.SECONDS)).as("SERVING").isEqualTo((byte) 1);
  }

  @Test
  void grpc_reflection_tellsTheServicesAndTheFile() {
    byte[] listServices = {0x3a, 0};
    assertThat(raw("grpc.reflection.v1.ServerReflection", "ServerReflectionInfo", listServices))
        .asString()
        .contains("eventstore.EventStore", "grpc.health.v1.Health");
    String name = "eventstore.EventStore";
    Buffer fileOfSymbol = Buffer.buffer(new byte[] {0x22, (byte) name.length()}).appendString(name);
    assertThat(
            raw(
                "grpc.reflection.v1.ServerReflection",
                "ServerReflectionInfo",
                fileOfSymbol.getBytes()))
        .asString()
        .contains("eventstore.proto", "SubscribeToStream", "AppendMany", "expected_version");
  }

  /**
   * Calls a gRPC service with raw bytes, for services whose message types the tests do not have.
   */
  private Buffer raw(String serviceName, String method, byte[] message) {
    return await(
        client
            .request(server())
            .compose(
                request ->
                    request
                        .serviceName(ServiceName.create(serviceName))
                        .methodName(method)
                        .send(Buffer.buffer(message)))
            .compose(GrpcClientResponse::last));
  }

  @Test
  void access_needsThePassword() {
    http.server.client().call("CONFIG", "SET", "requirepass", "secret");
    assertThat(call("Health"))
        .containsExactly("UNAUTHENTICATED", "WRONGPASS invalid or missing auth token");
  }

  /** Builds a protobuf message from alternating field names and values. */
  private static DynamicMessage message(Descriptor type, Object... fields) {
    DynamicMessage.Builder message = DynamicMessage.newBuilder(type);
    for (int i = 0; i < fields.length; i += 2) {
      message.setField(type.findFieldByName((String) fields[i]), fields[i + 1]);
    }
    return message.build();
  }
}
