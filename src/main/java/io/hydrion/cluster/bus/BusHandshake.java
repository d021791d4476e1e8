package io.hydrion.cluster.bus;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.util.Hmac;
import io.hydrion.util.io.Addresses;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.codec.LengthFieldBasedFrameDecoder;
import io.netty.handler.ssl.SslHandler;
import java.net.SocketAddress;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.crypto.Mac;
import org.jspecify.annotations.Nullable;

/**
 * Both ends of a connection prove that they know the cluster's secret before anything else is read.
 *
 * <pre>
 * accepting → connecting   nonce a, 32 bytes
 * connecting → accepting   nonce c, 32 bytes; HMAC-SHA256(secret, "connect" a c)
 * accepting → connecting   HMAC-SHA256(secret, "accept" a c)
 * </pre>
 *
 * <p>While the secret is being changed, the connecting node takes the second half of its proof from
 * its alternate secret. Either half is enough, so nodes connect if they have a secret in common.
 *
 * <p>A refusal has zeros in place of the last proof, which tells it from a node that stops.
 * Otherwise the handshake leaves the pipeline and fires {@link #DONE}. Without TLS, a {@link
 * FrameAuthenticator} follows, whose keys are made like the proofs, from "connect frames" and
 * "accept frames".
 */
final class BusHandshake extends ByteToMessageDecoder {
  static final Object DONE = new Object();

  private static final int NONCE = 32;
  private static final int PROOF = 32;
  private static final int HALF = PROOF / 2;
  private static final int TIMEOUT_SECONDS = 5;
  private static final long DELAY_MILLIS_MAX = TIMEOUT_SECONDS * 1000 / 2;
  private static final SecureRandom RANDOM = new SecureRandom();

  private final PeerAuthenticator authenticator;
  private final boolean accepts;
  private final Consumer<SocketAddress> onRefusal;
  private final byte[] own = new byte[NONCE];
  private final byte[] other = new byte[NONCE];
  private boolean hasProved;

  /**
   * @param accepts true on the accepting side of the connection
   * @param onRefusal receives the peer's address when either side rejects the handshake
   */
  BusHandshake(
      PeerAuthenticator authenticator, boolean accepts, Consumer<SocketAddress> onRefusal) {
    this.onRefusal = onRefusal;
    this.authenticator = authenticator;
    this.accepts = accepts;
    RANDOM.nextBytes(own);
  }

  @Override
  public void handlerAdded(ChannelHandlerContext context) {
    Channel channel = context.channel();
    var deadline =
        channel
            .eventLoop()
            .schedule(
                () -> {
                  if (!context.isRemoved()) {
                    channel.close();
                  }
                },
                TIMEOUT_SECONDS,
                TimeUnit.SECONDS);
    // Cancel the handshake timeout on close, or the scheduled task would keep the channel in
    // memory.
    channel.closeFuture().addListener(closed -> deadline.cancel(false));
    SslHandler tls = channel.pipeline().get(SslHandler.class);
    if (accepts && tls != null) {
      tls.handshakeFuture().addListener(done -> challenge(context));
    } else if (accepts && channel.isActive()) {
      challenge(context);
    }
  }

  @Override
  public void channelActive(ChannelHandlerContext context) {
    if (accepts && context.pipeline().get(SslHandler.class) == null) {
      challenge(context);
    }
    context.fireChannelActive();
  }

  private void challenge(ChannelHandlerContext context) {
    if (hasProved) {
      return;
    }
    hasProved = true;
    // Throttle guessing by delaying the nonce, without which the peer cannot try a secret.
    Runnable send = () -> context.writeAndFlush(Unpooled.wrappedBuffer(own));
    long millis = authenticator.delayMillis(Addresses.text(context.channel().remoteAddress()));
    if (millis == 0) {
      send.run();
    } else {
      context.executor().schedule(send, Math.min(millis, DELAY_MILLIS_MAX), TimeUnit.MILLISECONDS);
    }
  }

  @Override
  protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) {
    Channel channel = context.channel();
    String secret =
        authenticator.secret(Addresses.isLocal(channel.remoteAddress(), channel.localAddress()));
    if (secret == null) {
      refuse(context, in);
    } else if (accepts) {
      if (in.readableBytes() >= NONCE + PROOF) {
        in.readBytes(other);
        byte[] given = ByteBufUtil.getBytes(in.readSlice(PROOF));
        String proved =
            find(secret, each -> sharesAHalf(given, proof(each, "connect", own, other)));
        if (proved != null) {
          context.writeAndFlush(Unpooled.wrappedBuffer(proof(proved, "accept", own, other)));
          finish(context, proved);
        } else {
          authenticator.failed(Addresses.text(channel.remoteAddress()));
          refuse(context, in);
        }
      }
    } else if (!hasProved) {
      if (in.readableBytes() >= NONCE) {
        in.readBytes(other);
        hasProved = true;
        byte[] proof = proof(secret, "connect", other, own);
        String alternate = authenticator.alternateSecret();
        if (alternate != null) {
          System.arraycopy(proof(alternate, "connect", other, own), HALF, proof, HALF, HALF);
        }
        context.writeAndFlush(Unpooled.wrappedBuffer(own, proof));
      }
    } else if (in.readableBytes() >= PROOF) {
      byte[] given = ByteBufUtil.getBytes(in.readSlice(PROOF));
      String proved =
          find(secret, each -> MessageDigest.isEqual(given, proof(each, "accept", other, own)));
      if (proved != null) {
        finish(context, proved);
      } else {
        refuse(context, in);
      }
    }
  }

  /** Returns the secret or the alternate secret, whichever the peer has proved; null if neither. */
  private @Nullable String find(String secret, Predicate<String> isProved) {
    return Stream.concat(Stream.of(secret), Stream.ofNullable(authenticator.alternateSecret()))
        .filter(isProved)
        .findFirst()
        .orElse(null);
  }

  private static boolean sharesAHalf(byte[] given, byte[] expected) {
    return IntStream.of(0, HALF)
        .anyMatch(
            at ->
                MessageDigest.isEqual(
                    Arrays.copyOfRange(given, at, at + HALF),
                    Arrays.copyOfRange(expected, at, at + HALF)));
  }

  private void finish(ChannelHandlerContext context, String secret) {
    ChannelPipeline pipeline = context.pipeline();
    if (pipeline.get(SslHandler.class) == null) {
      pipeline.addAfter(
          pipeline.context(LengthFieldBasedFrameDecoder.class).name(),
          null,
          accepts
              ? authenticator(secret, true, own, other)
              : authenticator(secret, false, other, own));
    }
    context.fireUserEventTriggered(DONE);
    context.pipeline().remove(context.handler());
  }

  static FrameAuthenticator authenticator(
      String secret, boolean accepts, byte[] accepting, byte[] connecting) {
    Mac ofConnecting = Hmac.sha256(proof(secret, "connect frames", accepting, connecting));
    Mac ofAccepting = Hmac.sha256(proof(secret, "accept frames", accepting, connecting));
    return accepts
        ? new FrameAuthenticator(ofAccepting, ofConnecting)
        : new FrameAuthenticator(ofConnecting, ofAccepting);
  }

  private void refuse(ChannelHandlerContext context, ByteBuf in) {
    onRefusal.accept(context.channel().remoteAddress());
    in.skipBytes(in.readableBytes());
    if (accepts) {
      context.writeAndFlush(Unpooled.wrappedBuffer(new byte[PROOF]));
    }
    context.close();
  }

  static byte[] proof(String secret, String role, byte[] accepting, byte[] connecting) {
    // Prefix the secret, so that the HMAC key is not empty even if the secret is.
    Mac mac = Hmac.sha256(("hydrion cluster " + secret).getBytes(UTF_8));
    mac.update(role.getBytes(UTF_8));
    mac.update(accepting);
    return mac.doFinal(connecting);
  }
}
