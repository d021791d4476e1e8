package io.hydrion.security.acl;

import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.CLUSTER_NAME;
import static io.hydrion.config.Directives.CLUSTER_SECRET;
import static io.hydrion.config.Directives.CLUSTER_SECRET_ALTERNATE;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.config.Settings;
import io.hydrion.util.Hmac;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One login of a node at the RESP port of another, in which both prove that they know {@code
 * cluster-secret}. Immutable.
 *
 * <pre>
 * AUTH "cluster node" address nonce   +challenge
 * AUTH "cluster node" proof           +confirmation
 * </pre>
 *
 * <p>Proof and confirmation cover the address that was dialed, and a node accepts only its own. So
 * a host that has taken the address of one node cannot relay the login to another.
 */
public final class NodeLogin {
  private static final int NONCE_BYTES = 16;
  private static final SecureRandom RANDOM = new SecureRandom();

  private final String exchange;

  /** This node's secret, and then the alternate one, if any. */
  private final List<String> secrets;

  /**
   * @param address of the accepting node, as {@code host:port}
   */
  public NodeLogin(Settings settings, String address, String nonce, String challenge) {
    exchange = String.join(" ", address, nonce, challenge);
    String secret = settings.get(CLUSTER_SECRET);
    String alternate = settings.get(CLUSTER_SECRET_ALTERNATE);
    secrets =
        (alternate.isEmpty() ? Stream.of(secret) : Stream.of(secret, alternate))
            .map(each -> qualify(settings, each))
            .toList();
  }

  /**
   * Puts {@code cluster-name} before a secret or a node's ID. Nodes compare only qualified values,
   * because a copy of a cluster has the secret and the IDs of its original.
   */
  public static String qualify(Settings settings, String value) {
    String name = settings.get(CLUSTER_NAME);
    return name.isEmpty() ? value : name + ' ' + value;
  }

  private String sign(String secret, String role) {
    byte[] key = ("hydrion login " + secret).getBytes(UTF_8);
    return HexFormat.of()
        .formatHex(Hmac.sha256(key).doFinal((role + ' ' + exchange).getBytes(UTF_8)));
  }

  /**
   * Returns whether cluster nodes authenticate with {@code cluster-secret}. Otherwise they log in
   * like ordinary clients.
   */
  public static boolean isOn(Settings settings) {
    return settings.get(CLUSTER_ENABLED) && !settings.get(CLUSTER_SECRET).isEmpty();
  }

  /** A new nonce or challenge. */
  public static String nonce() {
    byte[] bytes = new byte[NONCE_BYTES];
    RANDOM.nextBytes(bytes);
    return HexFormat.of().formatHex(bytes);
  }

  /** Returns a signature for each secret, since the other node may know only one of them. */
  public String proof() {
    return secrets.stream().map(secret -> sign(secret, "connect")).collect(Collectors.joining(","));
  }

  /**
   * Verifies the connecting node's proof of the cluster secret. Returns the confirmation to send
   * back, or null if the proof is wrong.
   */
  public @Nullable String confirm(byte[] proof) {
    List<String> given = List.of(new String(proof, UTF_8).split(",", 2));
    return secrets.stream()
        .filter(secret -> given.stream().anyMatch(each -> isSigned(each, secret, "connect")))
        .map(secret -> sign(secret, "accept"))
        .findFirst()
        .orElse(null);
  }

  /** Whether the accepting node's reply proves that it knows one of this node's secrets. */
  public boolean isConfirmedBy(String confirmation) {
    return secrets.stream().anyMatch(secret -> isSigned(confirmation, secret, "accept"));
  }

  private boolean isSigned(String signature, String secret, String role) {
    return MessageDigest.isEqual(signature.getBytes(UTF_8), sign(secret, role).getBytes(UTF_8));
  }
}
