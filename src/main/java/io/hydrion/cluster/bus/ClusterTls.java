package io.hydrion.cluster.bus;

import static io.hydrion.config.Directives.TLS_CA_CERT_FILE;
import static io.hydrion.config.Directives.TLS_CERT_FILE;
import static io.hydrion.config.Directives.TLS_CLUSTER;
import static io.hydrion.config.Directives.TLS_KEY_FILE;
import static io.hydrion.config.Directives.TLS_KEY_FILE_PASS;

import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.netty.buffer.ByteBufAllocator;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslProvider;
import java.io.File;
import java.io.IOException;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/**
 * Encrypts the connections between nodes; both ends present a certificate from the same authority.
 */
public record ClusterTls(SslContext accepting, SslContext connecting) {

  /** Creates the contexts from the settings; null if encryption is off. */
  public static @Nullable ClusterTls of(Settings settings) throws IOException {
    if (!settings.get(TLS_CLUSTER)) {
      return null;
    }
    File certificate = file(settings, TLS_CERT_FILE);
    File key = file(settings, TLS_KEY_FILE);
    File authority = file(settings, TLS_CA_CERT_FILE);
    String password = settings.getOrNull(TLS_KEY_FILE_PASS);
    return new ClusterTls(
        SslContextBuilder.forServer(certificate, key, password)
            .sslProvider(SslProvider.JDK)
            .trustManager(authority)
            .clientAuth(ClientAuth.REQUIRE)
            .build(),
        SslContextBuilder.forClient()
            .sslProvider(SslProvider.JDK)
            .keyManager(certificate, key, password)
            .trustManager(authority)
            .endpointIdentificationAlgorithm(
                null) // nodes are known by their ids, not by their names
            .build());
  }

  private static File file(Settings settings, Directive<String> directive) {
    String path = settings.get(directive);
    if (path.isEmpty()) {
      throw directive.error("tls-cluster needs " + directive);
    }
    return settings.resolve(path).toFile();
  }

  /** Encrypts blocking connections to other nodes. */
  public SSLSocketFactory sockets() {
    return ((JdkSslContext) connecting).context().getSocketFactory();
  }

  /** Encrypts one channel, which this node has either accepted or opened. */
  public SslHandler handler(ByteBufAllocator allocator, boolean accepts) {
    return (accepts ? accepting : connecting).newHandler(allocator);
  }
}
