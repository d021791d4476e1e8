package io.hydrion.server.http.routes;

import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.session.OutputBufferLimiter;
import io.hydrion.memory.Heap;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.RespReader;
import io.hydrion.server.Backend;
import io.hydrion.server.LocalConnection;
import io.hydrion.server.http.HttpClientConnection;
import io.hydrion.server.http.HttpErrors;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.server.http.RequestGuard;
import io.hydrion.server.http.ServerSentEvents;
import io.hydrion.util.Bytes;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.ext.web.RoutingContext;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A streaming response that carries what a subscriber or a monitoring client receives, as
 * server-sent events. An event's data is the message, its parts separated by commas; on request it
 * is Base64-encoded RESP instead, which preserves the exact bytes and the boundaries between parts.
 */
final class MessageStream implements LocalConnection.User {
  /**
   * Matches every line terminator that browsers accept. All must be handled, or a message could
   * forge server-sent events.
   */
  private static final Pattern LINE_END = Pattern.compile("\r\n|\r|\n");

  /** The estimated object overhead of an unsent message, in bytes. */
  private static final int MESSAGE_BYTES = 320;

  /** The heap that a message takes beside its bytes, until the event loop gets to it. */
  private static final int TASK_BYTES = 64;

  private static final String DATA = "data: ";

  private final RoutingContext context;
  private final HttpGateway gateway;
  private final HttpServerResponse response;
  private final boolean isResp;
  private final HttpClientConnection connection;
  private final LocalConnection session;
  private final OutputBufferLimiter outputGuard;
  private final AtomicLong unsentBytes = new AtomicLong();

  /** The memory that unsent messages use in addition to their payload, in bytes. */
  private final AtomicLong overheadBytes = new AtomicLong();

  MessageStream(RoutingContext context, HttpGateway gateway) {
    this.context = context;
    this.gateway = gateway;
    response = context.response();
    isResp = "resp2".equalsIgnoreCase(context.request().getHeader("upstash-response-format"));
    connection = HttpClientConnection.of(context.request());
    session = connection.open(this);
    RequestGuard.adopt(context, session.session(), gateway.backend().context().telemetry().users());
    Backend backend = gateway.backend();
    outputGuard =
        new OutputBufferLimiter(
            session.session(),
            backend.context().sessions(),
            backend.settings(),
            backend.context().clock());
    connection.expectNoEnd();
    context.addEndHandler(any -> session.close());
  }

  /** Runs the subscribe or MONITOR command. If it fails, its error becomes the HTTP response. */
  void open(OutputBuffer command) {
    session
        .call(command.toBytes())
        .whenComplete((replies, failure) -> connection.execute(() -> begin(replies)));
  }

  private void begin(byte @Nullable [] replies) {
    if (replies == null || replies.length == 0) {
      HttpErrors.send(context.request(), 503, "ERR the client has been closed");
      return;
    }
    String error = Replies.errorText(replies, replies.length);
    if (error != null) {
      HttpErrors.send(context.request(), 400, error);
    } else if (!response.closed()) {
      ServerSentEvents.begin(context, gateway, this::canWrite);
      unsentBytes.addAndGet(replies.length);
      write(replies);
    }
  }

  // ---- messages, from any thread

  @Override
  public void send(byte[] messages) {
    ClientMemory memory = gateway.backend().context().clientMemory();
    memory.closeIfFlooded(session.session());
    if (!session.session().isCutOff()) {
      unsentBytes.addAndGet(messages.length);
      long queuedBytes = TASK_BYTES + messages.length;
      memory.countQueuedMessages(queuedBytes);
      connection.executeLater(
          () -> {
            memory.countQueuedMessages(-queuedBytes);
            write(messages);
          });
    }
  }

  /** Returns the size of the unsent output, or 0 if the client is being disconnected. */
  @Override
  public long pendingBytes() {
    return session.session().isCutOff() ? 0 : unsentBytes.get() + overheadBytes.get();
  }

  /** Keeps the connection: a request was cancelled, and the others need their responses. */
  @Override
  public void closedAgain() {}

  @Override
  public void closed() {
    connection.closed();
  }

  /**
   * Whether messages can still be sent. Closes a client that has exceeded its output buffer limit.
   */
  private boolean canWrite() {
    if (outputGuard.cutsOff(unsentBytes.get())) {
      connection.closed();
    }
    return !session.session().isCutOff() && !response.closed();
  }

  private void write(byte[] messages) {
    if (!canWrite()) {
      return;
    }
    long lines = 0;
    for (byte b : messages) {
      lines += b == '\r' || b == '\n' ? 1 : 0;
    }
    // A message needs several times its size: it is parsed, escaped and written to a growing
    // buffer.
    if (!Heap.fits(8 * (messages.length + DATA.length() * lines))) {
      session.session().cutOff();
      connection.closed();
      return;
    }
    OutputBuffer events = new OutputBuffer(messages.length + 64);
    if (isResp) {
      events.add(DATA).add(Base64.getEncoder().encode(messages)).add("\n\n");
    } else {
      addAsText(messages, events);
    }
    long overhead = MESSAGE_BYTES + (long) events.array().length - messages.length;
    // Copy the length to a local variable, so that the write callback does not retain the message
    // array.
    int length = messages.length;
    overheadBytes.addAndGet(overhead);
    response
        .write(events.toBuffer())
        .onComplete(
            any -> {
              unsentBytes.addAndGet(-length);
              overheadBytes.addAndGet(-overhead);
            });
    gateway.backend().context().clientMemory().update(session.session());
  }

  private static void addAsText(byte[] messages, OutputBuffer events) {
    RespReader reader = new RespReader(messages, messages.length);
    while (reader.hasNext()) {
      String text = text(reader.next());
      events.add(DATA).add(Bytes.utf8(LINE_END.matcher(text).replaceAll("\n" + DATA))).add("\n\n");
    }
  }

  private static String text(@Nullable Object message) {
    return message instanceof List<?> parts
        ? parts.stream().map(MessageStream::text).collect(Collectors.joining(","))
        : message instanceof byte[] bytes
            ? new String(bytes, java.nio.charset.StandardCharsets.UTF_8)
            : "OK".equals(message) ? "\"OK\"" : String.valueOf(message);
  }
}
