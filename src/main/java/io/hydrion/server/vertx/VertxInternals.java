package io.hydrion.server.vertx;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelPipeline;
import io.vertx.core.Handler;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.impl.HttpServerConnection;
import io.vertx.core.internal.buffer.BufferInternal;
import io.vertx.core.internal.http.HttpServerRequestInternal;
import io.vertx.grpc.common.GrpcMessage;
import io.vertx.grpc.common.impl.GrpcReadStreamBase;
import io.vertx.grpc.server.GrpcServerRequest;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;

/** The operations that the public API of Vert.x lacks. */
public final class VertxInternals {
  private VertxInternals() {}

  /** Returns a buffer that shares the array instead of copying it. */
  public static Buffer wrap(byte[] bytes) {
    return wrap(bytes, 0, bytes.length);
  }

  /** Returns a buffer that shares a part of the array instead of copying it. */
  public static Buffer wrap(byte[] bytes, int offset, int length) {
    return BufferInternal.buffer(Unpooled.wrappedBuffer(bytes, offset, length));
  }

  /** Returns a view of a buffer's bytes, without copying them. */
  public static ByteBuf unwrap(Buffer buffer) {
    return ((BufferInternal) buffer).getByteBuf();
  }

  /** Runs a handler at once in a request's context, which is told of any exception. */
  public static <T> void dispatch(HttpServerRequest request, T event, Handler<T> handler) {
    ((HttpServerRequestInternal) request).context().dispatch(event, handler);
  }

  /** Returns the Netty pipeline of a connection that a server has accepted. */
  public static ChannelPipeline pipeline(HttpConnection connection) {
    return ((HttpServerConnection) connection).channelHandlerContext().pipeline();
  }

  /**
   * Clears Vert.x's reference to the last message of a gRPC call, which would otherwise stay in
   * memory, unaccounted, while the call is open.
   */
  public static void forgetLastMessage(GrpcServerRequest<?, ?> request) {
    LastMessage.FIELD.set(request, (GrpcMessage) null);
  }

  /** A class of its own, so that gRPC is loaded only when it is used. */
  private static final class LastMessage {
    static final VarHandle FIELD = find();

    private static VarHandle find() {
      try {
        return MethodHandles.privateLookupIn(GrpcReadStreamBase.class, MethodHandles.lookup())
            .findVarHandle(GrpcReadStreamBase.class, "last", GrpcMessage.class);
      } catch (ReflectiveOperationException e) {
        throw new LinkageError("another version of Vert.x", e);
      }
    }
  }
}
