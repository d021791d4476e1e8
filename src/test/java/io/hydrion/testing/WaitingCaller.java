package io.hydrion.testing;

import static java.util.Objects.requireNonNull;
import static java.util.stream.Collectors.joining;

import io.hydrion.CommandException;
import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.RespWriter;
import io.hydrion.server.BlockingConnection;
import io.hydrion.util.Bytes;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.function.Executable;

/** A client on any port that sends some commands at once, and can leave in any way. */
public final class WaitingCaller implements AutoCloseable {
  /** A way to leave. */
  public enum Way {
    HALF_CLOSE,
    CLOSE,
    RESET,
    CANCEL_STREAM,
    INTERRUPT,
    CLOSE_EMBEDDED,
    KILL;

    /** Whether the server closes the client. */
    public boolean isClose() {
      return this == KILL || this == CLOSE_EMBEDDED;
    }
  }

  /** A way to reach the server. */
  public enum Port {
    RESP(Way.HALF_CLOSE, Way.CLOSE, Way.RESET, Way.KILL),
    HTTP(Way.HALF_CLOSE, Way.CLOSE, Way.RESET, Way.KILL),
    HTTP2(Way.CLOSE, Way.RESET, Way.CANCEL_STREAM, Way.KILL),
    MODULE(Way.HALF_CLOSE, Way.CLOSE, Way.RESET, Way.KILL),
    EMBEDDED(Way.INTERRUPT, Way.CLOSE_EMBEDDED, Way.KILL);

    @SuppressWarnings("ImmutableEnumChecker") // the list is unmodifiable
    public final List<Way> ways;

    Port(Way... ways) {
      this.ways = List.of(ways);
    }
  }

  private static final int READ_MILLIS_MAX = 20_000;

  private final Socket socket = new Socket();
  private final CompletableFuture<String> embeddedReplies = new CompletableFuture<>();
  private @Nullable RawHttp2 http2;
  private int stream;
  private @Nullable HydrionClient embedded;
  private @Nullable Thread thread;

  /**
   * @param number the number of a RESP port or of a module's port
   */
  public WaitingCaller(Hydrion server, int number, Port port, String[][] commands)
      throws IOException {
    String resp =
        Stream.of(commands).map(each -> Bytes.string(RespWriter.command(each))).collect(joining());
    String json =
        Stream.of(commands)
            .map(each -> "[\"" + String.join("\",\"", each) + "\"]")
            .collect(joining(",", "[", "]"));
    switch (port) {
      case RESP -> connect(number, resp);
      case HTTP ->
          connect(
              server.httpPort(),
              "POST /pipeline HTTP/1.1\r\nHost: localhost\r\nContent-Length: %s\r\n\r\n%s"
                  .formatted(json.length(), json));
      case HTTP2 -> {
        connect(server.httpPort(), "");
        http2 = new RawHttp2(socket, 65_535);
        stream = http2.request("POST", "/pipeline", true);
        http2.lastData(stream, Bytes.of(json));
        http2.flush();
      }
      case MODULE ->
          connect(
              number, Bytes.string(ByteBuffer.allocate(4).putInt(resp.length()).array()) + resp);
      case EMBEDDED -> {
        HydrionClient client = server.newClient();
        embedded = client;
        thread = Thread.ofPlatform().daemon().start(() -> callEach(client, commands));
      }
    }
  }

  /** Maven reports a generated test only by its number, so a failure must carry its name. */
  public static DynamicTest named(String name, Executable test) {
    return DynamicTest.dynamicTest(
        name,
        () -> {
          try {
            test.execute();
          } catch (Exception | AssertionError e) {
            throw new AssertionError(name + ": " + e, e);
          }
        });
  }

  /** Serves the module's port: a request is a length, followed by so many bytes of commands. */
  public static void serve(BlockingConnection client) {
    byte[] length = new byte[4];
    client.read(length, 0);
    byte[] commands = new byte[ByteBuffer.wrap(length).getInt()];
    client.read(commands, 0);
    RespWriter request = new RespWriter();
    request.raw(commands);
    OwnedBytes replies = client.call(request, () -> false);
    client.write(replies.array(), 0, replies.length());
  }

  private void connect(int port, String request) throws IOException {
    socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
    socket.setSoTimeout(READ_MILLIS_MAX);
    socket.getOutputStream().write(Bytes.of(request));
  }

  /** An interrupted thread keeps its flag, and so gives up each later wait too. */
  private void callEach(HydrionClient client, String[][] commands) {
    StringBuilder replies = new StringBuilder();
    for (String[] command : commands) {
      try {
        replies.append(CommandTest.run(client, command));
      } catch (IllegalStateException | CommandException e) {
        replies.append(e);
      }
    }
    embeddedReplies.complete(replies.toString());
  }

  public void leave(Way way, Closeable kill) throws IOException {
    switch (way) {
      case HALF_CLOSE -> socket.shutdownOutput();
      case CLOSE -> socket.close();
      case RESET -> {
        socket.setSoLinger(true, 0);
        socket.close();
      }
      case CANCEL_STREAM -> {
        requireNonNull(http2).cancel(stream);
        http2.flush();
      }
      case INTERRUPT -> requireNonNull(thread).interrupt();
      case CLOSE_EMBEDDED -> requireNonNull(embedded).close();
      case KILL -> kill.close();
    }
  }

  /** Whether an embedded client's calls have all returned. */
  public boolean isDone() {
    return embeddedReplies.isDone();
  }

  /** Returns all that the server has sent, once that includes a text. */
  public String readUntil(String text) throws IOException {
    StringBuilder all = new StringBuilder(embedded == null ? "" : embeddedReplies.join());
    while (all.indexOf(text) < 0) {
      int next = socket.getInputStream().read();
      if (next < 0) {
        throw new IOException("closed after " + all);
      }
      all.append((char) next);
    }
    return all.toString();
  }

  @Override
  public void close() throws IOException {
    socket.close();
    if (embedded != null) {
      embedded.close();
    }
  }
}
