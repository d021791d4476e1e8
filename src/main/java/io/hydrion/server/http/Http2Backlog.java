package io.hydrion.server.http;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http2.Http2ConnectionDecoder;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2FrameListenerDecorator;
import io.netty.handler.codec.http2.Http2Stream;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;

/**
 * Knows the memory of the DATA frames that Vert.x keeps for paused requests. The window bounds
 * their bytes, but each may have only one. Belongs to its event loop.
 */
final class Http2Backlog extends Http2FrameListenerDecorator {
  private static final int FRAME_BYTES = 160;

  /** The lengths of a stream's latest frames, oldest first, and their sum. */
  private static final class Frames {
    final Deque<Integer> lengths = new ArrayDeque<>();
    long bytes;
  }

  private final Http2ConnectionDecoder decoder;
  private final Map<Http2Stream, Frames> byStream = new HashMap<>();

  Http2Backlog(Http2ConnectionDecoder decoder) {
    super(decoder.frameListener());
    this.decoder = decoder;
  }

  @Override
  public int onDataRead(
      ChannelHandlerContext ctx, int streamId, ByteBuf data, int padding, boolean isLast)
      throws Http2Exception {
    int length = data.readableBytes();
    int consumed = super.onDataRead(ctx, streamId, data, padding, isLast);
    Http2Stream stream = decoder.connection().stream(streamId);
    if (stream != null && unconsumed(stream) > consumed) {
      Frames frames = byStream.computeIfAbsent(stream, any -> new Frames());
      frames.lengths.add(length);
      frames.bytes += length;
    }
    return consumed;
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
