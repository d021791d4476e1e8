package io.hydrion.cli;

import io.hydrion.event.NewEvent;
import io.hydrion.event.Selection;
import io.hydrion.event.client.EventClient;
import io.hydrion.event.store.EventStore;
import io.hydrion.util.Bytes;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import org.jspecify.annotations.Nullable;

/** A client that waits for each reply, with one stream of events that it fills and reads. */
interface StressClient extends AutoCloseable {
  /** How many events are read at once. */
  int PAGE = 100;

  /** Appends an event with a previously unused id. */
  void append(String id, byte[] data) throws IOException;

  /** Reads the first events. */
  void read() throws IOException;

  /** Deletes the stream. */
  void delete() throws IOException;

  @Override
  void close() throws IOException;

  /**
   * A client for HTTP or gRPC.
   *
   * @param shared belongs to all clients, and stays open
   */
  record Remote(EventClient shared, String stream) implements StressClient {
    @Override
    public void append(String id, byte[] data) {
      shared.append(stream, new NewEvent(id, "stress", data), EventStore.ANY_VERSION).join();
    }

    @Override
    public void read() {
      shared.read(Selection.stream(stream, 0), PAGE).join();
    }

    @Override
    public void delete() {
      shared.delete(stream, EventStore.ANY_VERSION).join();
    }

    @Override
    public void close() {}
  }

  /** A client for RESP, with a connection of its own. */
  final class Resp implements StressClient {
    private static final int TIMEOUT_MS = 60_000;

    private final Socket socket;
    private final InputStream in;
    private final byte[] stream;

    Resp(String host, int port, @Nullable String password, String stream) throws IOException {
      this.stream = Bytes.utf8(stream);
      socket = new Socket(host, port);
      socket.setTcpNoDelay(true);
      socket.setSoTimeout(TIMEOUT_MS);
      in = new BufferedInputStream(socket.getInputStream());
      if (password != null) {
        call(Bytes.of("AUTH"), Bytes.utf8(password));
      }
    }

    private void call(byte[]... arguments) throws IOException {
      ByteArrayOutputStream command = new ByteArrayOutputStream();
      command.write(Bytes.of("*" + arguments.length + "\r\n"));
      for (byte[] argument : arguments) {
        command.write(Bytes.of("$" + argument.length + "\r\n"));
        command.write(argument);
        command.write(Bytes.of("\r\n"));
      }
      command.writeTo(socket.getOutputStream());
      skipReply();
    }

    /** Reads a reply; only an error matters. */
    private void skipReply() throws IOException {
      int type = in.read();
      String line = line();
      switch (type) {
        case '-' -> throw new IOException(line);
        case '$' -> in.skipNBytes(Integer.parseInt(line) < 0 ? 0 : Integer.parseInt(line) + 2L);
        case '*' -> {
          for (int i = Integer.parseInt(line); i > 0; i--) {
            skipReply();
          }
        }
        case ':', '+' -> {}
        default -> throw new IOException("not a reply of a Redis server");
      }
    }

    private String line() throws IOException {
      StringBuilder line = new StringBuilder();
      for (int c; (c = in.read()) != '\r'; ) {
        if (c < 0) {
          throw new EOFException("the server has closed the connection");
        }
        line.append((char) c);
      }
      in.skipNBytes(1);
      return line.toString();
    }

    @Override
    public void append(String id, byte[] data) throws IOException {
      call(Bytes.of("EVENT.APPEND"), stream, data, Bytes.of("ID"), Bytes.of(id));
    }

    @Override
    public void read() throws IOException {
      call(Bytes.of("EVENT.READ"), stream, Bytes.of("COUNT"), Bytes.of(Integer.toString(PAGE)));
    }

    @Override
    public void delete() throws IOException {
      call(Bytes.of("EVENT.DELETE"), stream);
    }

    @Override
    public void close() throws IOException {
      socket.close();
    }
  }
}
