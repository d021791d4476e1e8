package io.hydrion.tool;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.protocol.RespClient;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Network;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.io.InputStream;
import java.net.ProtocolException;
import java.net.SocketTimeoutException;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A tool's {@link RespClient}, which also decodes whole replies, in RESP2. They have the types of
 * {@link ReplyReader}.
 */
public final class RespConnection extends RespClient {
  /** The timeout value that makes a connection wait for replies indefinitely. */
  public static final int NO_TIMEOUT = 0;

  /** The connect and write timeout for connections opened with {@link #NO_TIMEOUT}. */
  private static final int CONNECT_MILLIS = 60_000;

  private static final int PIPELINE_MAX = 1000;

  /**
   * If the server has replied within this time, {@link #isOpen} assumes that the connection is
   * alive without probing it.
   */
  private static final long IDLE_NANOS = 10_000_000;

  private final int timeoutMillis;
  private final ReplyReader replies =
      new ReplyReader(new Input(), Runtime.getRuntime().maxMemory() / 4);
  private long repliedNanos = System.nanoTime();
  private int unanswered;

  /**
   * @param isReplaced polled while the server is silent; returns true if a failover has replaced
   *     the server, which aborts the wait with an error
   */
  public RespConnection(Network.Link opened, int timeoutMillis, BooleanSupplier isReplaced)
      throws IOException {
    super(new WatchedLink(opened, timeoutMillis, isReplaced));
    this.timeoutMillis = timeoutMillis;
  }

  /** Connects, and logs in unless the password is null. */
  public static RespConnection open(
      Network network,
      String host,
      int port,
      @Nullable String user,
      @Nullable String password,
      int timeoutMillis)
      throws IOException {
    Network.Link link;
    try {
      link =
          network.connect(host, port, timeoutMillis == NO_TIMEOUT ? CONNECT_MILLIS : timeoutMillis);
    } catch (IOException e) {
      throw new IOException(OsErrors.text(e), e);
    }
    RespConnection connection = new RespConnection(link, timeoutMillis, () -> false);
    try {
      if (password != null) {
        connection.call(
            user == null ? new Object[] {"AUTH", password} : new Object[] {"AUTH", user, password});
      }
      return connection;
    } catch (IOException e) {
      connection.close();
      throw e;
    }
  }

  /**
   * Runs a command of strings and byte arrays.
   *
   * @return the reply if it is a string or a number, else ""
   * @throws IOException for an error reply too
   */
  public String call(Object... arguments) throws IOException {
    sync();
    post(arguments);
    return nextReply();
  }

  /**
   * Buffers a command whose reply will be discarded.
   *
   * @throws IOException if an earlier buffered command has failed
   */
  public void post(Object... arguments) throws IOException {
    if (unanswered == PIPELINE_MAX) {
      sync();
    }
    send(
        Stream.of(arguments)
            .map(word -> word instanceof byte[] ? word : Bytes.utf8(word.toString()))
            .toArray());
    unanswered++;
  }

  /**
   * Waits for the replies to all commands buffered by {@link #post}, and throws if any of them
   * failed.
   */
  public void sync() throws IOException {
    while (unanswered > 0) {
      nextReply();
    }
  }

  private String nextReply() throws IOException {
    flush();
    unanswered--;
    return switch (receive()) {
      case ReplyError error -> throw new IOException(error.message());
      case String line -> line;
      case byte[] bulk -> new String(bulk, UTF_8);
      case Long number -> number.toString();
      default -> "";
    };
  }

  /**
   * Waits for the next reply or message. A failure closes the connection.
   *
   * @throws ProtocolException if the reply is not valid RESP or is too large
   */
  public Object receive() throws IOException {
    try {
      Object reply = replies.next();
      repliedNanos = System.nanoTime();
      return reply;
    } catch (IOException e) {
      close(); // otherwise a late reply could be taken for the next command's reply
      throw e instanceof SocketTimeoutException
          ? new IOException("no reply within " + timeoutMillis + " ms", e)
          : e;
    }
  }

  /** Whether the server has kept the connection open. The check may block for a millisecond. */
  boolean isOpen() {
    try {
      if (System.nanoTime() - repliedNanos > IDLE_NANOS) {
        link.setReadTimeout(1);
        try {
          replies.awaitReply();
        } catch (SocketTimeoutException e) {
          // A read timeout means that the connection is idle and still open.
        }
        link.setReadTimeout(timeoutMillis);
      }
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  private final class Input extends InputStream {
    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] into, int off, int len) throws IOException {
      return RespConnection.this.read(into, off, len);
    }
  }
}
