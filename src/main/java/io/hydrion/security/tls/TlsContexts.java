package io.hydrion.security.tls;

import static io.hydrion.config.Directives.TLS_AUTH_CLIENTS;
import static io.hydrion.config.Directives.TLS_CA_CERT_FILE;
import static io.hydrion.config.Directives.TLS_CERT_FILE;
import static io.hydrion.config.Directives.TLS_CIPHERS;
import static io.hydrion.config.Directives.TLS_CIPHERSUITES;
import static io.hydrion.config.Directives.TLS_CLIENT_CERT_FILE;
import static io.hydrion.config.Directives.TLS_CLIENT_KEY_FILE;
import static io.hydrion.config.Directives.TLS_CLIENT_KEY_FILE_PASS;
import static io.hydrion.config.Directives.TLS_CLUSTER;
import static io.hydrion.config.Directives.TLS_HANDSHAKE_TIMEOUT;
import static io.hydrion.config.Directives.TLS_KEY_FILE;
import static io.hydrion.config.Directives.TLS_KEY_FILE_PASS;
import static io.hydrion.config.Directives.TLS_PREFER_SERVER_CIPHERS;
import static io.hydrion.config.Directives.TLS_PROTOCOLS;
import static io.hydrion.config.Directives.TLS_REPLICATION;
import static io.hydrion.config.Directives.TLS_SESSION_CACHE_SIZE;
import static io.hydrion.config.Directives.TLS_SESSION_CACHE_TIMEOUT;
import static io.hydrion.config.Directives.TLS_SESSION_CACHING;

import io.hydrion.config.ConfigException;
import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.OsErrors;
import io.netty.buffer.ByteBufAllocator;
import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.ApplicationProtocolNames;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.OpenSsl;
import io.netty.handler.ssl.OpenSslCachingX509KeyManagerFactory;
import io.netty.handler.ssl.OpenSslSessionContext;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Path;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The keys, authorities and options of one configuration, ready for use. Immutable. */
final class TlsContexts {
  private static final Logger LOG = LoggerFactory.getLogger(TlsContexts.class);
  private static final String TLS_1_2 = "TLSv1.2";
  private static final String TLS_1_3 = "TLSv1.3";

  private final CertifiedKey own;
  private final Tls.Certificates certificates;
  private final List<Authority> authorities;
  private final TrustManagerFactory trust;
  private final List<String> protocols;
  private final List<String> suites = new ArrayList<>();
  private final boolean prefersOwnOrder;
  private final long handshakeMillisMax;
  private final SslProvider provider;

  // Each TLS context has its own session cache, so that a session cannot be resumed under a
  // different client certificate policy.
  private final SslContext clients;
  private final SslContext https;
  private final SslContext nodes;
  private final SslContext outgoing;
  private final SSLSocketFactory sockets;

  /**
   * Reads the files that the settings name.
   *
   * @throws ConfigException when a file or a directive cannot be used
   */
  TlsContexts(Settings settings) {
    CertifiedKey asServer = key(settings, TLS_CERT_FILE, TLS_KEY_FILE, TLS_KEY_FILE_PASS);
    CertifiedKey asClient =
        settings.get(TLS_CLIENT_CERT_FILE).isEmpty() && settings.get(TLS_CLIENT_KEY_FILE).isEmpty()
            ? asServer
            : key(settings, TLS_CLIENT_CERT_FILE, TLS_CLIENT_KEY_FILE, TLS_CLIENT_KEY_FILE_PASS);
    authorities = authorities(settings);
    trust = PeerVerifier.trusting(authorities);
    own = asServer.completedFrom(authorities);
    certificates =
        new Tls.Certificates(
            asServer.chain().getFirst(),
            settings.get(TLS_CLIENT_CERT_FILE).isEmpty() ? null : asClient.chain().getFirst(),
            authorities.stream()
                .map(Authority::certificate)
                .min(Comparator.comparing(X509Certificate::getNotAfter))
                .orElse(null));
    protocols = protocols(settings.get(TLS_PROTOCOLS));
    handshakeMillisMax = settings.get(TLS_HANDSHAKE_TIMEOUT) * 1000L;
    prefersOwnOrder = settings.get(TLS_PREFER_SERVER_CIPHERS);
    List<String> newer = CipherSuites.ofCiphersuites(settings.get(TLS_CIPHERSUITES));
    suites.addAll(newer);
    suites.addAll(CipherSuites.ofCiphers(settings.get(TLS_CIPHERS)));

    // BoringSSL cannot restrict or order TLS 1.3 cipher suites, so such settings need the JDK's
    // provider.
    boolean choosesSuites =
        protocols.contains(TLS_1_3)
            && !settings.get(TLS_CIPHERSUITES).isEmpty()
            && (prefersOwnOrder || newer.size() < CipherSuites.TLS_1_3.size());
    ClientAuth clientAuth =
        switch (settings.get(TLS_AUTH_CLIENTS)) {
          case "no" -> ClientAuth.NONE;
          case "optional" -> ClientAuth.OPTIONAL;
          default -> ClientAuth.REQUIRE;
        };
    // Verifying clients needs the JDK's provider: BoringSSL rejects Ed25519 and P-521 peer keys,
    // and Netty cannot change that.
    boolean verifies = clientAuth != ClientAuth.NONE;
    provider =
        !choosesSuites && !verifies && isNative(own) && OpenSsl.isAvailable()
            ? SslProvider.OPENSSL
            : SslProvider.JDK;
    try {
      clients = withSessions(server(provider, clientAuth), settings);
      https =
          withSessions(server(provider, clientAuth).applicationProtocolConfig(alpn()), settings);
      nodes = withSessions(server(SslProvider.JDK, ClientAuth.REQUIRE), settings);
      outgoing = client(asClient.completedFrom(authorities)).build();
      sockets = ((JdkSslContext) outgoing).context().getSocketFactory();
    } catch (SSLException | IllegalArgumentException e) {
      throw TLS_CERT_FILE.error(
          "Failed to configure TLS with %s: %s%s"
              .formatted(
                  file(settings, TLS_CERT_FILE),
                  e.getMessage(),
                  e.getCause() != null ? ": " + e.getCause().getMessage() : ""));
    }
  }

  Tls.Certificates certificates() {
    return certificates;
  }

  /** Whether Netty can hand this kind of key to BoringSSL. */
  private static boolean isNative(CertifiedKey key) {
    return Set.of("RSA", "EC").contains(key.key().getAlgorithm());
  }

  private static CertifiedKey key(
      Settings settings,
      Directive<String> certificate,
      Directive<String> key,
      Directive<String> password) {
    try {
      return CertifiedKey.read(
          file(settings, certificate), file(settings, key), settings.getOrNull(password));
    } catch (IOException e) {
      throw certificate.error(
          "Failed to load %s and %s: %s".formatted(certificate, key, e.getMessage()));
    }
  }

  private static Path file(Settings settings, Directive<String> directive) {
    String path = settings.get(directive);
    if (path.isEmpty()) {
      throw directive.error("No " + directive + " configured!");
    }
    return settings.resolveExternal(path);
  }

  private static List<Authority> authorities(Settings settings) {
    List<Authority> all = new ArrayList<>();
    try {
      for (Path file : TlsFiles.authorities(settings)) {
        all.addAll(Authority.read(file));
      }
    } catch (IOException e) {
      throw TLS_CA_CERT_FILE.error(
          "Failed to load the CA certificates: " + OsErrors.textWithFile(e));
    }
    boolean verifies =
        !settings.get(TLS_AUTH_CLIENTS).equals("no")
            || settings.get(TLS_CLUSTER)
            || settings.get(TLS_REPLICATION);
    if (verifies && all.isEmpty()) {
      throw TLS_CA_CERT_FILE.error(
          "tls-auth-clients, tls-replication and tls-cluster need tls-ca-cert-file, or a"
              + " tls-ca-cert-dir that openssl rehash has prepared");
    } else if (verifies && !PeerVerifier.hasAnchor(all)) {
      LOG.warn("tls-ca-cert-file and tls-ca-cert-dir have no root, so no certificate is accepted.");
    }
    return all;
  }

  private static List<String> protocols(String text) {
    Set<String> protocols = new TreeSet<>();
    for (String word : (text.isBlank() ? TLS_1_2 + " " + TLS_1_3 : text).trim().split(" +", -1)) {
      protocols.add(
          switch (Bytes.lower(word)) {
            case "tlsv1.2" -> TLS_1_2;
            case "tlsv1.3" -> TLS_1_3;
            default ->
                throw TLS_PROTOCOLS.error(
                    "tls-protocols: only TLSv1.2 and TLSv1.3 are supported, not " + word);
          });
    }
    return List.copyOf(protocols);
  }

  private SslContextBuilder server(SslProvider library, ClientAuth clientAuth) throws SSLException {
    KeyManagerFactory keys =
        library == SslProvider.JDK
            ? own.keyManagers()
            : new OpenSslCachingX509KeyManagerFactory(own.keyManagers());
    return common(SslContextBuilder.forServer(keys)).sslProvider(library).clientAuth(clientAuth);
  }

  /**
   * Configures TLS for outgoing connections. As in Redis, any certificate from a trusted CA is
   * accepted, without host name verification.
   */
  private SslContextBuilder client(CertifiedKey key) throws SSLException {
    return common(SslContextBuilder.forClient())
        .sslProvider(SslProvider.JDK)
        .keyManager(key.keyManagers())
        .endpointIdentificationAlgorithm(null);
  }

  private SslContextBuilder common(SslContextBuilder builder) {
    return builder.protocols(protocols).ciphers(suites).trustManager(trust);
  }

  private static SslContext withSessions(SslContextBuilder builder, Settings settings)
      throws SSLException {
    boolean caches = settings.get(TLS_SESSION_CACHING);
    SslContext context =
        builder
            .sessionCacheSize(caches ? settings.get(TLS_SESSION_CACHE_SIZE) : 1)
            .sessionTimeout(settings.get(TLS_SESSION_CACHE_TIMEOUT))
            .build();
    if (context.sessionContext() instanceof OpenSslSessionContext sessions) {
      sessions.setSessionCacheEnabled(caches);
    }
    return context;
  }

  private static ApplicationProtocolConfig alpn() {
    return new ApplicationProtocolConfig(
        ApplicationProtocolConfig.Protocol.ALPN,
        ApplicationProtocolConfig.SelectorFailureBehavior.NO_ADVERTISE,
        ApplicationProtocolConfig.SelectedListenerFailureBehavior.ACCEPT,
        ApplicationProtocolNames.HTTP_2,
        ApplicationProtocolNames.HTTP_1_1);
  }

  SslHandler handler(Tls.Role role, ByteBufAllocator allocator) throws SSLException {
    if (role == Tls.Role.NODE_SERVER || role == Tls.Role.NODE_CLIENT) {
      requireAuthorities();
    }
    SslContext context =
        switch (role) {
          case RESP_SERVER -> clients;
          case HTTP_SERVER -> https;
          case NODE_SERVER -> nodes;
          case NODE_CLIENT -> outgoing;
        };
    SslHandler handler = context.newHandler(allocator);
    handler.setHandshakeTimeoutMillis(handshakeMillisMax);
    SSLParameters parameters = handler.engine().getSSLParameters();
    if (context.isServer() && parameters.getUseCipherSuitesOrder() != prefersOwnOrder) {
      parameters.setUseCipherSuitesOrder(prefersOwnOrder);
      handler.engine().setSSLParameters(parameters);
    }
    return handler;
  }

  /** Completes a handshake on a blocking connection that this server has opened. */
  Socket secure(Socket socket, String host) throws IOException {
    requireAuthorities();
    SSLSocket secured = (SSLSocket) sockets.createSocket(socket, host, socket.getPort(), true);
    secured.setEnabledProtocols(protocols.toArray(String[]::new));
    secured.setEnabledCipherSuites(suites.toArray(String[]::new));
    secured.startHandshake();
    return secured;
  }

  /** Whether the server's certificate has exactly this DNS name. */
  boolean hasName(String host) {
    try {
      return TlsPeer.alternativeNames(own.chain().getFirst(), TlsPeer.DNS_NAME).stream()
          .anyMatch(host::equalsIgnoreCase);
    } catch (CertificateParsingException e) {
      return false;
    }
  }

  private void requireAuthorities() throws SSLException {
    if (authorities.isEmpty()) {
      throw new SSLException("no CA certificates are configured");
    }
  }

  @Override
  public String toString() {
    String library = provider == SslProvider.JDK ? "the JDK" : OpenSsl.versionString();
    return String.join(" and ", protocols) + " by " + library + "; certificate " + own;
  }
}
