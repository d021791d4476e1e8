package io.hydrion.server.resp;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.EventLoop;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class EventLoopsTest {
  private final EventLoops loops =
      new EventLoops(4, 2, "loops-test", NioIoHandler.newFactory(), loop -> loop);

  @AfterEach
  void close() {
    loops.shutdownGracefully(0, 2, TimeUnit.SECONDS).awaitUninterruptibly();
  }

  @Test
  void localClients_shareTheFirstLoops() throws Exception {
    BlockingQueue<EventLoop> accepted = new LinkedBlockingQueue<>();
    Channel listener =
        new ServerBootstrap()
            .group(loops)
            .channel(NioServerSocketChannel.class)
            .childHandler(
                new ChannelInitializer<Channel>() {
                  @Override
                  protected void initChannel(Channel channel) {
                    accepted.add(channel.eventLoop());
                  }
                })
            .bind(InetAddress.getLoopbackAddress(), 0)
            .sync()
            .channel();
    Set<EventLoop> used = new HashSet<>();
    for (int i = 0; i < 8; i++) {
      try (Socket client = new Socket()) {
        client.connect((InetSocketAddress) listener.localAddress());
        used.add(accepted.take());
      }
    }
    assertThat(used).hasSize(2);
  }

  @Test
  void otherChannels_useAllLoops() throws Exception {
    Set<EventLoop> used = new HashSet<>();
    for (int i = 0; i < 4; i++) {
      used.add(loops.register(new NioSocketChannel()).sync().channel().eventLoop());
    }
    assertThat(used).hasSize(4);
  }

  @Test
  void localClients_getHalfOfTheLoops_unlessTheirNumberIsSet() {
    int cores = Runtime.getRuntime().availableProcessors();
    assertThat(new Settings(Config.builder().build()).localIoThreads()).isEqualTo((cores + 1) / 2);
    assertThat(new Settings(Config.builder().set("io-threads", "6").build()).localIoThreads())
        .isEqualTo(6);
  }
}
