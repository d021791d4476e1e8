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

/** A replica that takes a copy of all keys, and then acknowledges only what a test says. */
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

  /** Connects, and reads the copy of all keys. */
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

  /** The next line that is not empty. */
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

  /** The copy of all keys. */
  public String copy() throws IOException {
    return bytes(Integer.parseInt(line().substring(1)));
  }

  /** The next bytes, each as a char of Latin-1. */
  public String bytes(int count) throws IOException {
    byte[] bytes = new byte[count];
    in.readFully(bytes);
    return new String(bytes, ISO_8859_1);
  }

  /** Says that it has so much of the stream. */
  public void acknowledge(String offset) throws IOException {
    send("REPLCONF", "ACK", offset);
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
