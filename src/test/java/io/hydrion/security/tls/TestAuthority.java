package io.hydrion.security.tls;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.testing.Program;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.util.LinkedHashMap;
import java.util.Map;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;
import redis.clients.jedis.Jedis;

/** A certificate authority in a directory. It needs openssl. */
public final class TestAuthority {
  private static final String NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";

  private final Path directory;

  /** Creates the authority, and certificates for "server" and "alice". */
  public TestAuthority(Path directory) throws Exception {
    this.directory = Files.createDirectories(directory);
    openssl("req -x509 " + NEW_KEY + " -keyout ca.key -out ca.crt -subj /CN=authority");
    issue("server", NEW_KEY, 2);
    issue("alice", NEW_KEY, 2);
  }

  void issue(String name) throws Exception {
    issue(name, NEW_KEY, 2);
  }

  /** Issues a certificate, and writes it and its key to NAME.crt and NAME.key. */
  void issue(String name, String newKey, int days) throws Exception {
    Files.writeString(
        directory.resolve("names"),
        "subjectAltName=IP:127.0.0.1,DNS:cache.test,URI:spiffe://test/" + name);
    openssl("req %s -keyout %s.key -out request -subj /O=test/CN=%2$s".formatted(newKey, name));
    openssl(
        "x509 -req -in request -CA ca.crt -CAkey ca.key -CAcreateserial -extfile names"
            + " -days %d -out %s.crt".formatted(days, name));
  }

  void openssl(String arguments) throws Exception {
    Process process =
        Program.OPENSSL
            .command(arguments.split(" "))
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .start();
    String said = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as(said).isZero();
  }

  public String file(String name) {
    return directory.resolve(name).toString();
  }

  /** The directives of a server with a TLS port. */
  public Map<String, String> directives(int tlsPort) {
    Map<String, String> directives = new LinkedHashMap<>();
    directives.put("tls-port", "" + tlsPort);
    directives.put("tls-cert-file", file("server.crt"));
    directives.put("tls-key-file", file("server.key"));
    directives.put("tls-ca-cert-file", file("ca.crt"));
    return directives;
  }

  /** Returns the configuration of a server that has only a TLS port. */
  Config.Builder config(int tlsPort, String... pairs) {
    Config.Builder config = Config.builder().set("port", "0").bind("127.0.0.1").set("save", "");
    directives(tlsPort).forEach(config::set);
    for (int i = 0; i < pairs.length; i += 2) {
      config.set(pairs[i], pairs[i + 1]);
    }
    return config;
  }

  /**
   * Creates a client TLS context that trusts this authority and presents the issuer's certificate
   * for {@code name}, or none if the name is null.
   */
  SSLContext client(TestAuthority issuer, String name) throws Exception {
    KeyStore store = KeyStore.getInstance("JKS");
    store.load(null, null);
    store.setCertificateEntry("ca", Pem.certificates(Path.of(file("ca.crt"))).getFirst());
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(store);
    if (name != null) {
      CertifiedKey own =
          CertifiedKey.read(
              Path.of(issuer.file(name + ".crt")), Path.of(issuer.file(name + ".key")), null);
      store.setKeyEntry("own", own.key(), new char[0], own.chain().toArray(X509Certificate[]::new));
    }
    KeyManagerFactory keys = KeyManagerFactory.getInstance("SunX509");
    keys.init(store, new char[0]);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
    return context;
  }

  static SSLSocket socket(SSLContext client, int port) {
    try {
      SSLSocket socket = (SSLSocket) client.getSocketFactory().createSocket("127.0.0.1", port);
      socket.setSoTimeout(60_000);
      return socket;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Connects with the certificate of "alice". */
  public Jedis connect(int port) throws Exception {
    return connect(client(this, "alice"), port);
  }

  static Jedis connect(SSLContext client, int port) {
    return new Jedis(() -> socket(client, port));
  }
}
