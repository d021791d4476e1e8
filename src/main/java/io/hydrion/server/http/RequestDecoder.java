package io.hydrion.server.http;

import io.hydrion.server.vertx.Http1Decoder;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.util.AsciiString;
import io.vertx.core.http.HttpServerOptions;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Vert.x's HTTP/1 decoder, with a limit on the number of headers. Tracks the memory of requests
 * that are incomplete or queued in a pipeline. Confined to its event loop.
 */
final class RequestDecoder extends Http1Decoder {
  /**
   * The maximum number of headers per request. A four-byte header takes thirty times its size on
   * the heap.
   */
  static final int HEADERS_MAX = 128;

  private static final int HEADER_BYTES = 128;
  private static final int REQUEST_BYTES = 1024;
  private static final int CHUNK_BYTES = 160;

  /** A request that has not been served yet, with what has been decoded of its body. */
  private static final class Waiting {
    long bytes;
  }

  private final Supplier<@Nullable BodySink> reader;
  private final Deque<Waiting> waiting = new ArrayDeque<>();
  private long waitingBytes;

  /** The bytes of the current request that have been decoded but not yet delivered to its route. */
  private long undeliveredBytes;

  // The size of the request headers or trailers that are being decoded.
  private long headBytes;
  private int headers;

  /** Netty keeps a buffer for the longest line that it has seen. */
  private long headBytesMax;

  /** The number of body bytes decoded for the latest request. */
  private long bodyBytes;

  private int undecodedBytes;
  private boolean isRemoved;

  /**
   * @param reader supplies the reader of the current request's body
   */
  RequestDecoder(HttpServerOptions options, Supplier<@Nullable BodySink> reader) {
    super(options);
    this.reader = reader;
  }

  long memory() {
    long buffers = 2 * (headBytesMax + undecodedBytes);
    return isRemoved ? 0 : buffers + headBytes + (long) HEADER_BYTES * headers + waitingBytes;
  }

  /** Records that the oldest queued request is now being served. */
  void served() {
    Waiting oldest = waiting.poll();
    undeliveredBytes = oldest == null ? 0 : oldest.bytes;
    waitingBytes -= undeliveredBytes;
  }

  void delivered(int chunkBytes) {
    undeliveredBytes -= CHUNK_BYTES + chunkBytes;
  }

  long undeliveredBytes() {
    return Math.max(0, undeliveredBytes);
  }

  @Override
  protected void handlerRemoved0(ChannelHandlerContext ctx) throws Exception {
    isRemoved = true;
    super.handlerRemoved0(ctx);
  }

  @Override
  protected AsciiString splitHeaderName(byte[] line, int start, int length) {
    if (++headers > HEADERS_MAX) {
      throw new TooLongHttpHeaderException("more than " + HEADERS_MAX + " headers");
    }
    return super.splitHeaderName(line, start, length);
  }

  @Override
  protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) throws Exception {
    int before = in.readableBytes();
    int first = out.size();
    super.decode(ctx, in, out);
    undecodedBytes = in.readableBytes();
    headBytes += before - undecodedBytes;
    for (int i = first; i < out.size(); i++) {
      count(out.get(i));
      if (out.get(i) instanceof HttpRequest request) {
        checkHost(request);
        declineUpgrade(request);
        bodyBytes = 0;
      } else if (out.get(i) instanceof HttpContent chunk && divert(chunk)) {
        if (chunk instanceof LastHttpContent) {
          chunk.content().skipBytes(chunk.content().readableBytes());
        } else {
          out.remove(i--);
          chunk.release();
        }
      }
    }
  }

  /**
   * Passes a chunk's bytes directly to the body's reader. Returns false if Vert.x must deliver them
   * instead.
   */
  private boolean divert(HttpContent chunk) {
    long offset = bodyBytes;
    bodyBytes += chunk.content().readableBytes();
    BodySink body = waiting.isEmpty() ? reader.get() : null;
    return body != null && chunk.decoderResult().isSuccess() && body.offer(offset, chunk.content());
  }

  /**
   * Declines a switch to HTTP/2 in the middle of a connection, which RFC 9113 deprecates. The JDK's
   * client asks for it by default, and then occasionally waits forever for a response that it has
   * received. Clients can use HTTP/2 over TLS, or from the first byte as gRPC does.
   */
  private static void declineUpgrade(HttpRequest request) {
    request.headers().remove(HttpHeaderNames.UPGRADE);
  }

  /** Guards against a percent escape in a host name, on which Vert.x throws. */
  private static void checkHost(HttpRequest request) {
    String host = request.headers().get(HttpHeaderNames.HOST);
    if (host != null && host.contains("%") && !host.startsWith("[")) {
      // Substitute an invalid Host value that the router rejects without throwing.
      request.headers().set(HttpHeaderNames.HOST, "%");
    }
  }

  private void count(Object message) {
    int content = message instanceof HttpContent chunk ? chunk.content().readableBytes() : 0;
    long bytes = headBytes + (long) HEADER_BYTES * headers;
    if (message instanceof HttpRequest) {
      waiting.add(new Waiting());
      bytes += REQUEST_BYTES;
    } else if (message != LastHttpContent.EMPTY_LAST_CONTENT) {
      bytes += CHUNK_BYTES;
    }
    if (!waiting.isEmpty()) {
      waiting.getLast().bytes += bytes;
      waitingBytes += bytes;
    } else {
      undeliveredBytes += CHUNK_BYTES + content;
    }
    headBytesMax = Math.max(headBytesMax, headBytes - content);
    headBytes = 0;
    headers = 0;
  }
}
