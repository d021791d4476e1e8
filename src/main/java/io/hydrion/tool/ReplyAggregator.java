package io.hydrion.tool;

import io.hydrion.protocol.RespReader.ReplyError;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.codec.MessageToMessageDecoder;
import io.netty.handler.codec.redis.ArrayHeaderRedisMessage;
import io.netty.handler.codec.redis.BulkStringHeaderRedisMessage;
import io.netty.handler.codec.redis.BulkStringRedisContent;
import io.netty.handler.codec.redis.ErrorRedisMessage;
import io.netty.handler.codec.redis.FullBulkStringRedisMessage;
import io.netty.handler.codec.redis.IntegerRedisMessage;
import io.netty.handler.codec.redis.LastBulkStringRedisContent;
import io.netty.handler.codec.redis.RedisMessage;
import io.netty.handler.codec.redis.SimpleStringRedisMessage;
import java.io.ByteArrayOutputStream;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Joins the pieces from Netty's decoder into replies: {@code byte[]}, {@code String}, {@code Long},
 * {@code List}, {@link ReplyError} or {@link Nil}. Unlike Netty's aggregators, it bounds the size
 * of a whole reply.
 */
final class ReplyAggregator extends MessageToMessageDecoder<RedisMessage> {
  static final int DEPTH_MAX = 128;

  /** The estimated heap overhead per reply element, excluding its content. */
  private static final int ELEMENT_BYTES = 32;

  enum Nil {
    NIL
  }

  private record OpenArray(long length, List<Object> items) {}

  private final long bytesMax;
  private final Deque<OpenArray> arrays = new ArrayDeque<>();
  private ByteArrayOutputStream bulk = new ByteArrayOutputStream();
  private long bytes;

  ReplyAggregator(long bytesMax) {
    this.bytesMax = bytesMax;
  }

  @Override
  protected void decode(ChannelHandlerContext context, RedisMessage piece, List<Object> out) {
    count(ELEMENT_BYTES);
    switch (piece) {
      case SimpleStringRedisMessage line -> add(counted(line.content()), out);
      case ErrorRedisMessage error -> add(new ReplyError(counted(error.content())), out);
      case IntegerRedisMessage number -> add(number.value(), out);
      case BulkStringHeaderRedisMessage header -> {}
      case FullBulkStringRedisMessage full when full.isNull() -> add(Nil.NIL, out);
      case BulkStringRedisContent part -> {
        count(part.content().readableBytes());
        bulk.writeBytes(ByteBufUtil.getBytes(part.content()));
        if (part instanceof LastBulkStringRedisContent) {
          add(bulk.toByteArray(), out);
          bulk = new ByteArrayOutputStream();
        }
      }
      case ArrayHeaderRedisMessage header when header.length() <= 0 ->
          add(header.isNull() ? Nil.NIL : List.of(), out);
      case ArrayHeaderRedisMessage header when arrays.size() < DEPTH_MAX ->
          arrays.push(new OpenArray(header.length(), new ArrayList<>()));
      default -> throw new DecoderException("the reply is nested too deeply");
    }
  }

  private String counted(String line) {
    count(line.length());
    return line;
  }

  private void count(int more) {
    bytes += more;
    if (bytes > bytesMax) {
      throw new DecoderException("the reply is larger than " + bytesMax + " bytes");
    }
  }

  private void add(Object element, List<Object> out) {
    Object complete = element;
    while (!arrays.isEmpty()) {
      OpenArray array = arrays.getFirst();
      array.items.add(complete);
      if (array.items.size() < array.length) {
        return;
      }
      complete = arrays.pop().items;
    }
    bytes = 0;
    out.add(complete);
  }
}
