package io.hydrion.server.http;

import static java.util.Objects.requireNonNullElse;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http2.Http2Connection;
import io.netty.handler.codec.http2.Http2ConnectionDecoder;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2FrameListenerDecorator;
import io.netty.handler.codec.http2.Http2Stream;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Offers HTTP/2 DATA frames to their {@link BodySink}, and tracks the memory of the frames that
 * Vert.x queues for paused requests. Flow control bounds the payload but not the per-frame
 * overhead, since a frame may carry a single byte. Confined to its event loop.
 */
final class Http2Backlog extends Http2FrameListenerDecorator {
  private static final int FRAME_BYTES = 160;

  /** The lengths of an HTTP/2 stream's latest frames, oldest first, and their sum. */
  private static final class Frames {
    final Deque<Integer> lengths = new ArrayDeque<>();
    long bytes;
  }

  private final Http2ConnectionDecoder decoder;
  private final Map<Http2Stream, Frames> byStream = new HashMap<>();

  private final IntFunction<@Nullable BodySink> readers;

  /** The property that holds the number of DATA bytes received on an HTTP/2 stream. */
  private final Http2Connection.PropertyKey offsets;

  /**
   * @param readers looks up the reader of a request body by HTTP/2 stream id
   */
  Http2Backlog(Http2ConnectionDecoder decoder, IntFunction<@Nullable BodySink> readers) {
    super(decoder.frameListener());
    this.decoder = decoder;
    this.readers = readers;
    offsets = decoder.connection().newKey();
  }

  @Override
  public int onDataRead(
      ChannelHandlerContext ctx, int streamId, ByteBuf data, int padding, boolean isLast)
      throws Http2Exception {
    int length = data.readableBytes();
    if (divert(streamId, data)) {
      return length
          + (isLast
              ? super.onDataRead(ctx, streamId, Unpooled.EMPTY_BUFFER, padding, true)
              : padding);
    }
    int consumed = super.onDataRead(ctx, streamId, data, padding, isLast);
    Http2Stream stream = decoder.connection().stream(streamId);
    if (stream != null && unconsumed(stream) > consumed) {
      Frames frames = byStream.computeIfAbsent(stream, any -> new Frames());
      frames.lengths.add(length);
      frames.bytes += length;
    }
    return consumed;
  }

  /**
   * Passes a DATA frame's bytes directly to the body's reader. Returns false if Vert.x must deliver
   * them instead.
   */
  private boolean divert(int streamId, ByteBuf data) {
    Http2Stream stream = decoder.connection().stream(streamId);
    if (stream == null) {
      return false;
    }
    long offset = requireNonNullElse(stream.<Long>getProperty(offsets), 0L);
    stream.setProperty(offsets, offset + data.readableBytes());
    BodySink body = readers.apply(streamId);
    return body != null && body.offer(offset, data);
  }

  private int unconsumed(Http2Stream stream) {
    return stream.state() == Http2Stream.State.CLOSED
        ? 0
        : decoder.flowController().unconsumedBytes(stream);
  }

  long memory() {
    long sum = 0;
    for (var entries = byStream.entrySet().iterator(); entries.hasNext(); ) {
      Map.Entry<Http2Stream, Frames> entry = entries.next();
      Frames frames = entry.getValue();
      int unconsumed = unconsumed(entry.getKey());
      while (frames.bytes > unconsumed) {
        frames.bytes -= frames.lengths.remove();
      }
      if (unconsumed == 0) {
        entries.remove();
      } else {
        sum += unconsumed + (long) FRAME_BYTES * frames.lengths.size();
      }
    }
    return sum;
  }
}
