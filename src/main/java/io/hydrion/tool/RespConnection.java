package io.hydrion.tool;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.protocol.RespClient;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Network;
import io.hydrion.util.io.OsErrors;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandler;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.codec.redis.FixedRedisMessagePool;
import io.netty.handler.codec.redis.RedisDecoder;
import java.io.EOFException;
import java.io.IOException;
import java.net.ProtocolException;
import java.net.SocketTimeoutException;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A tool's {@link RespClient}, which also decodes whole replies, in RESP2. They have the types of
 * {@link ReplyAggregator}.
 */
public final class RespConnection extends RespClient {
  /** The timeout value that makes a connection wait for replies indefinitely. */
  public static final int NO_TIMEOUT = 0;

  /** The connect and write timeout for connections opened with {@link #NO_TIMEOUT}. */
  private static final int CONNECT_MILLIS = 60_000;

  private static final int PIPELINE_MAX = 1000;
  private static final int LINE_BYTES_MAX = 16 << 20;

  /**
   * If the server has replied within this time, {@link #isOpen} assumes that the connection is
   * alive without probing it.
   */
  private static final long IDLE_NANOS = 10_000_000;

  private final int timeoutMillis;
  private final EmbeddedChannel decoder =
      new EmbeddedChannel(decoders(Runtime.getRuntime().maxMemory() / 4));
  private final byte[] input = new byte[64 * 1024];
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

  /** The handlers that turn bytes into replies of at most this size. */
  static ChannelHandler[] decoders(long replyBytesMax) {
    int lineBytesMax = (int) Math.min(replyBytesMax, LINE_BYTES_MAX);
    return new ChannelHandler[] {
      new RedisDecoder(lineBytesMax, FixedRedisMessagePool.INSTANCE),
      new ReplyAggregator(replyBytesMax)
    };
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
      while (decoder.inboundMessages().isEmpty()) {
        decodeMore();
      }
    } catch (IOException e) {
      close(); // otherwise a late reply could be taken for the next command's reply
      throw e instanceof SocketTimeoutException
          ? new IOException("no reply within " + timeoutMillis + " ms", e)
          : e;
    }
    repliedNanos = System.nanoTime();
    return decoder.readInbound();
  }

  private void decodeMore() throws IOException {
    int n = read(input, 0, input.length);
    if (n < 0) {
      throw new EOFException("the server has closed the connection");
    }
    try {
      decoder.writeInbound(Unpooled.copiedBuffer(input, 0, n));
    } catch (DecoderException e) {
      throw new ProtocolException((e.getCause() == null ? e : e.getCause()).getMessage());
    }
  }

  /** Whether the server has kept the connection open. The check may block for a millisecond. */
  boolean isOpen() {
    try {
      if (System.nanoTime() - repliedNanos > IDLE_NANOS) {
        link.setReadTimeout(1);
        try {
          decodeMore();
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
}
