package io.hydrion.module.event.tool;

import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.client.EventClient;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.tool.ConnectionOptions;
import io.hydrion.tool.RespConnection;
import java.io.IOException;

/** A client that waits for each reply, with one stream of events that it fills and reads. */
interface StressClient extends AutoCloseable {
  /** How many events are read at once. */
  int PAGE = 100;

  /** Appends an event with a previously unused id. */
  void append(String id, byte[] data) throws IOException;

  /** Reads the first page of this client's event stream. */
  void read() throws IOException;

  /** Deletes the stream. */
  void delete() throws IOException;

  @Override
  void close() throws IOException;

  /**
   * A stress client for HTTP or gRPC.
   *
   * @param shared the event client that all stress clients share; closing this record leaves it
   *     open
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
  record Resp(RespConnection connection, String stream) implements StressClient {
    private static final int TIMEOUT_MILLIS = 60_000;

    Resp(ConnectionOptions server, String stream) throws IOException {
      this(server.connect(server.host, server.port, TIMEOUT_MILLIS), stream);
    }

    @Override
    public void append(String id, byte[] data) throws IOException {
      connection.call("EVENT.APPEND", stream, data, "ID", id);
    }

    @Override
    public void read() throws IOException {
      connection.call("EVENT.READ", stream, "COUNT", PAGE);
    }

    @Override
    public void delete() throws IOException {
      connection.call("EVENT.DELETE", stream);
    }

    @Override
    public void close() {
      connection.close();
    }
  }
}
