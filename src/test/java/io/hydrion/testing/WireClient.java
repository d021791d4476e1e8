package io.hydrion.testing;

import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;

/** A client that sends and receives raw bytes without parsing them. */
public final class WireClient implements AutoCloseable {
  private static final int WAIT_MILLIS_MAX = 20_000;

  final Socket socket = new Socket();
  private final InputStream in;
  private final OutputStream out;

  public WireClient(int port) throws IOException {
    socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
    socket.setSoTimeout(WAIT_MILLIS_MAX);
    socket.setTcpNoDelay(true);
    in = socket.getInputStream();
    out = socket.getOutputStream();
  }

  public WireClient send(String bytes) throws IOException {
    return send(Bytes.of(bytes));
  }

  public WireClient send(byte[] bytes) throws IOException {
    out.write(bytes);
    out.flush();
    return this;
  }

  /** Reads the next line, without its CRLF. */
  public String line() throws IOException {
    StringBuilder line = new StringBuilder();
    for (int b = in.read(); b != '\r'; b = in.read()) {
      if (b < 0) {
        throw new IOException("closed after '" + line + "'");
      }
      line.append((char) b);
    }
    in.read();
    return line.toString();
  }

  /** Sends an inline command and returns the line that comes back. */
  public String ask(String command) throws IOException {
    return send(command + "\r\n").line();
  }

  /** Reads the next {@code count} bytes as a string. */
  public String bytes(int count) throws IOException {
    return Bytes.string(in.readNBytes(count));
  }

  /** The bytes received until the connection closed or went quiet, and whether it closed. */
  public record Ending(String bytes, boolean closed) {}

  public Ending ending(int quietMillis) throws IOException {
    ByteArrayOutputStream got = new ByteArrayOutputStream();
    socket.setSoTimeout(quietMillis);
    boolean closed = true;
    try {
      byte[] buffer = new byte[8192];
      for (int n = in.read(buffer); n >= 0; n = in.read(buffer)) {
        got.write(buffer, 0, n);
      }
    } catch (SocketTimeoutException e) {
      closed = false;
    } catch (SocketException e) {
      // The peer reset the connection because it had unread input. Treat that as a normal close.
    } finally {
      socket.setSoTimeout(WAIT_MILLIS_MAX);
    }
    return new Ending(Bytes.string(got.toByteArray()), closed);
  }

  /** Discards all input, and returns whether the server closes the connection. */
  public boolean isClosed() throws IOException {
    return ending(WAIT_MILLIS_MAX).closed;
  }

  public void endOutput() throws IOException {
    socket.shutdownOutput();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
