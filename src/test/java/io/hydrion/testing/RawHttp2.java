package io.hydrion.testing;

import io.hydrion.util.Bytes;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.DefaultHttp2HeadersDecoder;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2HeadersDecoder;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;

/** An HTTP/2 client that sends whatever frames a test wants, and reads only when it has to. */
public final class RawHttp2 {
  private static final int DATA = 0;
  private static final int HEADERS = 1;
  private static final int RST_STREAM = 3;
  private static final int SETTINGS = 4;
  private static final int PING = 6;
  private static final int GOAWAY = 7;
  private static final int WINDOW_UPDATE = 8;
  private static final int END_STREAM = 1;
  private static final int ACK = 1;
  private static final int END_HEADERS = 4;
  private static final int PRIORITY = 32;
  private static final int CANCEL = 8;
  private static final int FRAME_MAX = 16_384;

  private record Frame(int type, int flags, int stream, byte[] payload) {}

  private final Socket socket;
  private final DataInputStream in;
  private final ByteArrayOutputStream unsent = new ByteArrayOutputStream();
  private int nextStream = 1;

  /**
   * The flow control credit granted by the server minus the bytes sent, per HTTP/2 stream. Stream 0
   * is the connection.
   */
  private final Map<Integer, Integer> credits = new HashMap<>();

  /**
   * @param ownWindow how many bytes of each response the server may send
   */
  public RawHttp2(Socket socket, int ownWindow) throws IOException {
    this.socket = socket;
    in = new DataInputStream(socket.getInputStream());
    unsent.writeBytes(Bytes.of("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"));
    frame(SETTINGS, 0, 0, ByteBuffer.allocate(6).putShort((short) 4).putInt(ownWindow).array());
  }

  /**
   * Starts a request and returns its HTTP/2 stream ID. The headers are alternating names and
   * values.
   */
  public int request(String method, String path, boolean hasBody, String... headers) {
    ByteArrayOutputStream block = new ByteArrayOutputStream();
    literals(block, ":method", method, ":scheme", "http", ":authority", "localhost", ":path", path);
    literals(block, headers);
    int stream = nextStream;
    nextStream += 2;
    frame(HEADERS, END_HEADERS | (hasBody ? 0 : END_STREAM), stream, block.toByteArray());
    return stream;
  }

  private static void literals(ByteArrayOutputStream block, String... texts) {
    for (int i = 0; i < texts.length; i++) {
      if (i % 2 == 0) {
        block.write(0);
      }
      block.write(texts[i].length()); // the length must be below 127 to fit in one byte
      block.writeBytes(Bytes.of(texts[i]));
    }
  }

  /**
   * Sends part of a request body in frames of at most {@code frameBytes}, respecting the server's
   * flow control window.
   */
  public void data(int stream, byte[] bytes, int frameBytes) throws IOException {
    int size = Math.min(frameBytes, FRAME_MAX);
    for (int at = 0; at < bytes.length; at += size) {
      int length = Math.min(size, bytes.length - at);
      while (Math.min(window(0), window(stream)) < length) {
        flush();
        readFrame();
      }
      credits.merge(0, -length, Integer::sum);
      credits.merge(stream, -length, Integer::sum);
      frame(DATA, 0, stream, Bytes.copy(bytes, at, length));
    }
  }

  private int window(int stream) {
    return 65_535 + credits.getOrDefault(stream, 0);
  }

  /** Lets the server send more bytes of a response, and flushes all buffered frames. */
  public void grant(int stream, int bytes) throws IOException {
    frame(WINDOW_UPDATE, 0, stream, ByteBuffer.allocate(4).putInt(bytes).array());
    flush();
  }

  /** Ends a request with a short body, without flushing it. */
  public void lastData(int stream, byte[] bytes) {
    frame(DATA, END_STREAM, stream, bytes);
  }

  /** Cancels a request. */
  public void cancel(int stream) {
    frame(RST_STREAM, 0, stream, ByteBuffer.allocate(4).putInt(CANCEL).array());
  }

  /** Ends a request and flushes all buffered frames. */
  public void end(int stream) throws IOException {
    frame(DATA, END_STREAM, stream, Bytes.EMPTY);
    flush();
  }

  /**
   * Returns the headers and trailers of the connection's first response, or those received before
   * the HTTP/2 stream was reset.
   *
   * @param isEndless whether to wait only for the headers
   */
  public Map<String, String> response(int stream, boolean isEndless) throws IOException {
    frame(WINDOW_UPDATE, 0, 0, ByteBuffer.allocate(4).putInt(1 << 30).array());
    flush();
    Http2HeadersDecoder decoder = new DefaultHttp2HeadersDecoder();
    Map<String, String> headers = new HashMap<>();
    for (Frame frame = readFrame(); frame.type != GOAWAY; frame = readFrame()) {
      if (frame.type == HEADERS) {
        int start = (frame.flags & PRIORITY) == 0 ? 0 : 5;
        try {
          decoder
              .decodeHeaders(stream, Unpooled.wrappedBuffer(frame.payload).skipBytes(start))
              .forEach(each -> headers.put("" + each.getKey(), "" + each.getValue()));
        } catch (Http2Exception e) {
          throw new IOException(e);
        }
      }
      boolean isLast = frame.type == RST_STREAM || (frame.flags & END_STREAM) != 0;
      if (frame.stream == stream && (isLast || (isEndless && frame.type == HEADERS))) {
        break;
      }
    }
    return headers;
  }

  private void frame(int type, int flags, int stream, byte[] payload) {
    ByteBuffer header = ByteBuffer.allocate(9).putInt(payload.length << 8 | type);
    unsent.writeBytes(header.put((byte) flags).putInt(stream).array());
    unsent.writeBytes(payload);
  }

  public void flush() throws IOException {
    unsent.writeTo(socket.getOutputStream());
    unsent.reset();
  }

  /** Waits until the server has read all that was sent; fails when it closes the connection. */
  public void sync() throws IOException {
    frame(PING, 0, 0, new byte[8]);
    flush();
    while (readFrame().type != PING) {}
  }

  private Frame readFrame() throws IOException {
    int first = in.readInt();
    int type = first & 0xff;
    int flags = in.readUnsignedByte();
    int stream = in.readInt();
    byte[] payload = in.readNBytes(first >>> 8);
    if (type == WINDOW_UPDATE) {
      credits.merge(stream, ByteBuffer.wrap(payload).getInt(), Integer::sum);
    } else if (type == RST_STREAM) {
      credits.put(stream, 1 << 30); // the server discards further data on a reset HTTP/2 stream
    } else if (type == SETTINGS && flags != ACK) {
      frame(SETTINGS, ACK, 0, Bytes.EMPTY);
    }
    return new Frame(type, flags, stream, payload);
  }
}
