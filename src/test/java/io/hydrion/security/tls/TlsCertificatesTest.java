package io.hydrion.security.tls;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.testing.Integration;
import io.hydrion.testing.Program;
import io.hydrion.testing.RealRedis;
import io.hydrion.testing.TestPorts;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that Redis and Hydrion accept the same TLS clients when given the same certificate files.
 */
@Integration
class TlsCertificatesTest {
  private static final String EC = "ec -pkeyopt ec_paramgen_curve:P-256";
  private static final String CA = "basicConstraints=critical,CA:true";
  private static final String LEAF = "basicConstraints=CA:false";

  @TempDir private static Path directory;
  private static TestAuthority files;
  private static Hydrion server;
  private static RealRedis redis;
  private static int redisPort;

  @BeforeAll
  static void start() throws Exception {
    files = new TestAuthority(directory);
    issue("middle", "ca", EC, CA, "");
    issue("lower", "middle", EC, CA, "");
    issue("deep", "middle", EC, LEAF, "");
    issue("deeper", "lower", EC, LEAF, "");
    issue("ed25519", "ca", "ed25519", LEAF, "");
    issue("p521", "ca", "ec -pkeyopt ec_paramgen_curve:P-521", LEAF, "");
    issue("rsa1024", "ca", "rsa:1024", LEAF, "");
    issue("sha1", "ca", EC, LEAF, " -sha1");
    issue("expired", "ca", EC, LEAF, " -days -1");
    issue("any-use", "ca", EC, "extendedKeyUsage=anyExtendedKeyUsage", "");
    issue("server-only", "ca", EC, "extendedKeyUsage=serverAuth", "");
    issue("netscape", "ca", EC, "nsCertType=server", "");
    issue("self", "self", EC, LEAF, "");
    root("old", CA, " -days -1");
    root("no-ca", LEAF, "");
    root("no-signer", CA + "\nkeyUsage=digitalSignature", "");
    root("for-servers", CA + "\nextendedKeyUsage=serverAuth", "");
    root("elsewhere", CA + "\nnameConstraints=permitted;DNS:other.test", "");
    root("here", CA + "\nnameConstraints=critical,permitted;DNS:cache.test", "");
    root("short", CA + ",pathlen:0", "");
    issue("short-middle", "short", EC, CA, "");
    issue("too-deep", "short-middle", EC, LEAF, "");
    for (String name : List.of("ca", "middle")) {
      String from = "x509 -in %s.crt -trustout -out %<s".formatted(name);
      files.openssl(from + "-plain.crt");
      files.openssl(from + "-clients.crt -addtrust clientAuth");
      files.openssl(from + "-servers.crt -addtrust serverAuth");
      files.openssl(from + "-rejected.crt -addreject clientAuth");
    }
    server = Hydrion.start(files.config(TestPorts.free()).build());
    int port = TestPorts.free();
    redisPort = TestPorts.free();
    List<String> options = new ArrayList<>(List.of("--port", "" + port, "--save", ""));
    files
        .directives(redisPort)
        .forEach((name, value) -> options.addAll(List.of("--" + name, value)));
    redis = RealRedis.start(directory, port, options.toArray(String[]::new));
  }

  @AfterAll
  static void stop() throws Exception {
    server.close();
    redis.close();
  }

  private static void issue(String name, String by, String key, String extensions, String options)
      throws Exception {
    Files.writeString(directory.resolve("extensions"), extensions);
    files.openssl(
        "req -newkey %s -nodes -keyout %s.key -out request -subj /CN=%<s".formatted(key, name));
    String signer = by.equals(name) ? "-key %s.key" : "-CA %s.crt -CAkey %<s.key";
    files.openssl(
        "x509 -req -in request -extfile extensions -out %s.crt %s%s"
            .formatted(name, signer.formatted(by), options));
  }

  /** Creates a root certificate, and a client certificate "of-NAME" signed by it. */
  private static void root(String name, String extensions, String options) throws Exception {
    issue(name, name, EC, extensions, options);
    issue("of-" + name, name, EC, "subjectAltName=DNS:cache.test", "");
  }

  /** Concatenates the named certificates into one file and returns its path. */
  private static String bundle(String names) throws Exception {
    StringBuilder text = new StringBuilder();
    for (String name : names.split(" ", -1)) {
      text.append(Files.readString(Path.of(files.file(name + ".crt"))));
    }
    return Files.writeString(directory.resolve(names + ".pem"), text).toString();
  }

  private static String key(String names) {
    return files.file(names.split(" ", -1)[0] + ".key");
  }

  private static void configure(String own, String authorities, String auth, String protocol)
      throws Exception {
    String[] words = {
      "CONFIG",
      "SET",
      "tls-cert-file",
      bundle(own),
      "tls-key-file",
      key(own),
      "tls-ca-cert-file",
      bundle(authorities),
      "tls-auth-clients",
      auth,
      "tls-protocols",
      protocol
    };
    assertThat(redis.call(words).getFirst()).endsWith("OK");
    server.client().call(words);
  }

  /**
   * Returns whether the server accepts redis-cli with the given certificate. The client trusts only
   * the root CA, and is willing to present weak certificates.
   */
  private static boolean serves(int port, String client) throws Exception {
    ProcessBuilder command =
        Program.REDIS_CLI.command(
            "-p",
            "" + port,
            "--tls",
            "--cacert",
            files.file("ca.crt"),
            "--cert",
            bundle(client),
            "--key",
            key(client),
            "PING");
    Path lenient =
        Files.writeString(
            directory.resolve("openssl.cnf"),
            "openssl_conf=a\n[a]\nssl_conf=b\n[b]\nsystem_default=c\n[c]\n"
                + "CipherString=DEFAULT:@SECLEVEL=0\n");
    command.environment().put("OPENSSL_CONF", lenient.toString());
    Process process = command.redirectErrorStream(true).start();
    String said = new String(process.getInputStream().readAllBytes(), UTF_8);
    process.waitFor();
    assertThat(said).doesNotContain("Invalid");
    return said.contains("PONG");
  }

  @ParameterizedTest
  @CsvSource({
    "ca, ed25519, true",
    "ca, p521, true",
    "ca, rsa1024, false",
    "ca, sha1, false",
    "ca, expired, false",
    "ca, any-use, false",
    "ca, server-only, false",
    "ca, netscape, false",
    "ca, deep, false",
    "ca, deep middle, true",
    "ca, deeper ca middle lower middle, true",
    "middle ca ca, deep, true",
    "middle, deep, false",
    "middle, deep middle ca, false",
    "ca lower, deeper lower middle, false",
    "alice, alice, false",
    "self, self, true",
    "ca, self, false",
    "ca-plain, alice, true",
    "ca-clients, alice, true",
    "ca-servers, alice, false",
    "ca-rejected, alice, false",
    "middle-plain, deep, false",
    "middle-clients, deep, true",
    "ca middle-rejected, deep middle, false",
    "old, of-old, false",
    "no-ca, of-no-ca, false",
    "no-signer, of-no-signer, false",
    "for-servers, of-for-servers, false",
    "elsewhere, of-elsewhere, false",
    "here, of-here, true",
    "short, of-short, true",
    "short, too-deep short-middle, false"
  })
  void client_isAdmittedAsByRedis(String authorities, String client, boolean isAdmitted)
      throws Exception {
    configure("server", authorities, "yes", "");
    assertThat(serves(redisPort, client)).as("Redis").isEqualTo(isAdmitted);
    assertThat(serves(server.tlsPort(), client)).isEqualTo(isAdmitted);
  }

  /**
   * Ed448 client keys are not compared with Redis, whose support for them depends on its OpenSSL
   * version.
   */
  @Test
  void clientKey_ofEd448_isRefused() throws Exception {
    issue("ed448", "ca", "ed448", LEAF, "");
    configure("server", "ca", "yes", "");
    assertThat(serves(server.tlsPort(), "ed448")).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"ed25519", "p521"})
  void clientKey_alsoWorksWithTls12(String client) throws Exception {
    configure("server", "ca", "yes", "TLSv1.2");
    assertThat(serves(server.tlsPort(), client)).isTrue();
  }

  @ParameterizedTest
  @CsvSource({
    "deep ca middle, ca",
    "deep middle middle, ca",
    "deep deep middle, ca",
    "deeper middle self lower, ca",
    "deeper, ca middle lower",
    "p521, ca",
    "ed25519, ca"
  })
  void ownCertificates_areServedAsByRedis(String own, String authorities) throws Exception {
    configure(own, authorities, "yes", "");
    assertThat(serves(redisPort, "alice")).as("Redis").isTrue();
    assertThat(serves(server.tlsPort(), "alice")).isTrue();
    server.client().call("CONFIG", "SET", "tls-auth-clients", "no");
    assertThat(serves(server.tlsPort(), "alice")).as("by BoringSSL").isTrue();
  }
}
