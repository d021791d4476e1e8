package io.hydrion.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.Base64;
import java.util.Map;

/** Creates certificates for tests in a directory. */
public record Certificates(Path directory) {
  /** Creates a self-signed certificate and returns the TLS directives of a node that uses it. */
  public Map<String, String> directives(String name) throws Exception {
    Path store = directory.resolve(name + ".p12");
    Process keytool =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "keytool").toString(),
                "-genkeypair",
                "-alias",
                "node",
                "-keyalg",
                "EC",
                "-dname",
                "CN=" + name,
                "-ext",
                "bc:c",
                "-storetype",
                "PKCS12",
                "-keystore",
                store.toString(),
                "-storepass",
                "password")
            .redirectErrorStream(true)
            .start();
    String said = new String(keytool.getInputStream().readAllBytes(), UTF_8);
    assertThat(keytool.waitFor()).as(said).isZero();
    KeyStore keys = KeyStore.getInstance(store.toFile(), "password".toCharArray());
    String certificate =
        pem(name + ".crt", "CERTIFICATE", keys.getCertificate("node").getEncoded());
    byte[] key = keys.getKey("node", "password".toCharArray()).getEncoded();
    return Map.of(
        "tls-cluster",
        "yes",
        "tls-cert-file",
        certificate,
        "tls-key-file",
        pem(name + ".key", "PRIVATE KEY", key),
        "tls-ca-cert-file",
        certificate);
  }

  private String pem(String file, String type, byte[] content) throws IOException {
    String text = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(content);
    String whole = "-----BEGIN " + type + "-----\n" + text + "\n-----END " + type + "-----\n";
    return Files.writeString(directory.resolve(file), whole).toString();
  }
}
