package io.hydrion.command.key;

import io.hydrion.protocol.RespReader;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Network;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.SocketTimeoutException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A fake network with one server whose replies the test scripts. Each reply is computed on the
 * thread that reads it.
 */
final class ScriptedNetwork implements Network {
  /** A scripted reply that makes the read time out. */
  static final String SILENCE = "(silence)";

  /** A scripted reply that makes the fake server close the connection. */
  static final String END = "(end)";

  /** The commands that the fake server has received, except SELECT 0, which always succeeds. */
  final List<List<String>> commands = new ArrayList<>();

  /** Computes the fake server's reply to a command. */
  Function<List<String>, String> script = words -> "+OK\r\n";

  /** The number of bytes after which the connection breaks. */
  int bytesMax = Integer.MAX_VALUE;

  /** The exception that connection attempts throw, or null if they succeed. */
  @Nullable IOException refusal;

  final AtomicInteger open = new AtomicInteger();
  int connections;

  @Override
  public Link connect(String host, int port, int timeoutMillis) throws IOException {
    if (refusal != null) {
      throw refusal;
    }
    connections++;
    open.incrementAndGet();
    return new ScriptedLink();
  }

  private final class ScriptedLink implements Link {
    private final ByteArrayOutputStream sent = new ByteArrayOutputStream();
    private int taken;
    private String answer = "";
    private int answered;
    private boolean closed;

    @Override
    public void write(byte[] a, int off, int len) throws IOException {
      if (sent.size() + len > bytesMax) {
        throw new IOException("broken");
      }
      sent.write(a, off, len);
    }

    @Override
    public int read(byte[] into, int off, int len) throws IOException {
      if (answered == answer.length()) {
        answered = 0;
        answer = next();
      }
      if (answer.equals(SILENCE)) {
        throw new SocketTimeoutException();
      }
      if (answer.equals(END)) {
        return -1;
      }
      into[off] = (byte) answer.charAt(answered++);
      return 1;
    }

    @Override
    public void setReadTimeout(int millis) {}

    /** Parses the next command sent to the fake server and returns the scripted reply. */
    private String next() {
      byte[] rest = Bytes.copy(sent.toByteArray(), taken, sent.size() - taken);
      List<String> words = new ArrayList<>();
      for (Object word : (List<?>) new RespReader(rest, rest.length).next()) {
        byte[] bytes = (byte[]) word;
        words.add(Bytes.string(bytes));
        taken += 5 + Integer.toString(bytes.length).length() + bytes.length;
      }
      taken += 3 + Integer.toString(words.size()).length();
      if (words.equals(List.of("SELECT", "0"))) {
        return "+OK\r\n";
      }
      commands.add(words);
      return script.apply(words);
    }

    @Override
    public SocketAddress localAddress() {
      return new InetSocketAddress("192.0.2.1", 1);
    }

    @Override
    public SocketAddress remoteAddress() {
      return new InetSocketAddress("192.0.2.2", 6379);
    }

    @Override
    public synchronized void close() {
      if (!closed) {
        closed = true;
        open.decrementAndGet();
      }
    }
  }
}
