package io.hydrion.replication;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.hydrion.testing.RawSocket;
import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;

/**
 * A fake replica that receives a full sync, and then acknowledges only the offsets that the test
 * chooses.
 */
public final class FakeReplica implements Closeable {
  private static final int WAIT_MILLIS = 20_000;

  private final Socket socket;
  private final DataInputStream in;

  public FakeReplica(int primaryPort) throws IOException {
    socket = new Socket(InetAddress.getLoopbackAddress(), primaryPort);
    socket.setTcpNoDelay(true);
    socket.setSoTimeout(WAIT_MILLIS);
    in = new DataInputStream(new BufferedInputStream(socket.getInputStream()));
  }

  /** Connects to the primary and reads a full sync. */
  public static FakeReplica connected(int primaryPort) throws IOException {
    FakeReplica replica = new FakeReplica(primaryPort);
    replica.send("PSYNC", "?", "-1");
    replica.line();
    replica.copy();
    return replica;
  }

  public void send(String... words) throws IOException {
    socket.getOutputStream().write(RawSocket.encode(words));
  }

  /** Sends inline commands, each with its CRLF, in a single write. */
  public void sendInline(String commands) throws IOException {
    socket.getOutputStream().write(commands.getBytes(ISO_8859_1));
  }

  /** Reads the next non-empty line from the primary. */
  public String line() throws IOException {
    StringBuilder line = new StringBuilder();
    while (true) {
      int next = in.read();
      if (next < 0) {
        throw new EOFException("after " + line);
      } else if (next != '\n') {
        line.append((char) next);
      } else if (!line.toString().isBlank()) {
        return line.toString().strip();
      }
    }
  }

  /** Reads the RDB payload of a full sync. */
  public String copy() throws IOException {
    return bytes(Integer.parseInt(line().substring(1)));
  }

  /** Reads {@code count} bytes as a Latin-1 string. */
  public String bytes(int count) throws IOException {
    byte[] bytes = new byte[count];
    in.readFully(bytes);
    return new String(bytes, ISO_8859_1);
  }

  /** Sends REPLCONF ACK with the given replication offset. */
  public void acknowledge(String offset) throws IOException {
    send("REPLCONF", "ACK", offset);
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
