package io.hydrion.acl;

import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.CLUSTER_SECRET;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.config.Settings;
import io.hydrion.util.Hmac;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.HexFormat;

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

  private final String proof;
  private final String confirmation;

  /**
   * @param address of the accepting node, as {@code host:port}
   */
  public NodeLogin(Settings settings, String address, String nonce, String challenge) {
    byte[] key = ("hydrion login " + settings.get(CLUSTER_SECRET)).getBytes(UTF_8);
    String exchange = String.join(" ", address, nonce, challenge);
    proof = sign(key, "connect " + exchange);
    confirmation = sign(key, "accept " + exchange);
  }

  private static String sign(byte[] key, String text) {
    return HexFormat.of().formatHex(Hmac.sha256(key).doFinal(text.getBytes(UTF_8)));
  }

  /** Whether nodes log in this way; otherwise they need what clients need. */
  public static boolean isOn(Settings settings) {
    return settings.get(CLUSTER_ENABLED) && !settings.get(CLUSTER_SECRET).isEmpty();
  }

  /** A new nonce or challenge. */
  public static String nonce() {
    byte[] bytes = new byte[NONCE_BYTES];
    RANDOM.nextBytes(bytes);
    return HexFormat.of().formatHex(bytes);
  }

  public String proof() {
    return proof;
  }

  public boolean isProof(byte[] given) {
    return MessageDigest.isEqual(given, proof.getBytes(UTF_8));
  }

  public String confirmation() {
    return confirmation;
  }
}
