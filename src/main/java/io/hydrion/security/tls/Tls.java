package io.hydrion.security.tls;

import static io.hydrion.config.Directives.CLUSTER_BUS_PORT_PROTECTED_MODE;
import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.HTTP_TLS;
import static io.hydrion.config.Directives.PORT;
import static io.hydrion.config.Directives.TLS_AUTH_CLIENTS_USER;
import static io.hydrion.config.Directives.TLS_AUTO_RELOAD_INTERVAL;
import static io.hydrion.config.Directives.TLS_CLUSTER;
import static io.hydrion.config.Directives.TLS_PORT;
import static io.hydrion.config.Directives.TLS_REPLICATION;

import io.hydrion.config.ApplyHook;
import io.hydrion.config.ConfigException;
import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.io.Network;
import io.hydrion.util.io.SocketNetwork;
import io.hydrion.util.time.Clock;
import io.netty.channel.Channel;
import java.io.IOException;
import java.security.cert.X509Certificate;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides which connections of a server are encrypted, and encrypts them. New settings apply to new
 * connections. Nothing of TLS is loaded until a directive asks for it. Thread-safe.
 */
public final class Tls {
  /*
   * Netty's handler stands at the head of every channel, so Vert.x sees plaintext. Its own TLS
   * would be a second reading of the directives, with handshakes that maxclients does not count.
   *
   * A change of the settings or files discards cached sessions, so that none outlives the rule that
   * admitted it.
   */

  private static final Logger LOG = LoggerFactory.getLogger(Tls.class);
  private static final long WARNING_MILLIS = 60_000;

  /**
   * The maximum number of concurrent TLS handshakes that are done only to send a refused client its
   * error message.
   */
  private static final int EXPLANATIONS_MAX = 16;

  /** This server's role in a TLS connection. */
  public enum Role {
    RESP_SERVER,
    HTTP_SERVER,

    /**
     * Accepts connections from other cluster nodes. Always requires a client certificate,
     * regardless of {@code tls-auth-clients}.
     */
    NODE_SERVER,
    NODE_CLIENT
  }

  /**
   * The certificates that are loaded; null where none is configured.
   *
   * @param authority of all authorities, the one that expires first
   */
  public record Certificates(
      @Nullable X509Certificate server,
      @Nullable X509Certificate client,
      @Nullable X509Certificate authority) {}

  private final Settings settings;
  private final Clock clock;
  private final boolean encryptsBus;
  private final Network network =
      SocketNetwork.forServer((to, host) -> contexts().secure(to, host));
  private final Semaphore explanations = new Semaphore(EXPLANATIONS_MAX);
  private final AtomicLong nextFailureMillis = new AtomicLong(Long.MIN_VALUE);
  private final AtomicLong nextRefusalMillis = new AtomicLong(Long.MIN_VALUE);
  private volatile @Nullable TlsContexts contexts;
  private volatile boolean hasHadPort;
  private volatile long checkedMillis;
  private volatile boolean isChecking;

  // The fingerprints of the files in use, and of those that were last warned of. Guarded by this.
  private @Nullable String loadedFiles;
  private @Nullable String refusedFiles;

  private volatile BiConsumer<String, String> refusals = (address, reason) -> {};

  /**
   * Creates the TLS service without reading any certificate. The caller must then call {@link
   * #start}.
   */
  public Tls(Settings settings, Clock clock) {
    this.settings = settings;
    this.clock = clock;
    encryptsBus = settings.get(TLS_CLUSTER);
    checkedMillis = clock.monotonicMillis();
  }

  /**
   * Reads the certificates, and does so again whenever CONFIG SET names a directive of TLS.
   *
   * @throws ConfigException when the settings cannot be honoured
   */
  public void start() {
    load();
    ApplyHook hook = changed -> reload();
    for (Directive<?> directive : Directive.all()) {
      if (directive.name().startsWith("tls-") || directive == HTTP_TLS) {
        settings.onChange(directive, hook);
      }
    }
  }

  private synchronized void load() {
    boolean hasPort = settings.get(TLS_PORT) != 0;
    if (settings.get(CLUSTER_ENABLED)) {
      if (settings.get(TLS_CLUSTER) != encryptsBus) {
        throw TLS_CLUSTER.error("tls-cluster cannot change while the node runs");
      }
      if (settings.get(CLUSTER_BUS_PORT_PROTECTED_MODE) && !encryptsBus) {
        throw CLUSTER_BUS_PORT_PROTECTED_MODE.error(
            "cluster-bus-port-protected-mode yes needs tls-cluster yes");
      }
      boolean hasPlainPort = settings.get(PORT) != 0 || settings.isEphemeral(PORT);
      if (hasPort && !hasPlainPort && !encryptsPeers(settings)) {
        throw TLS_CLUSTER.error("A node that has only a TLS port needs tls-cluster yes");
      }
    }
    if (hasPort || settings.get(TLS_REPLICATION) || settings.get(TLS_CLUSTER) || encryptsHttp()) {
      // Take the fingerprint first, so that a change while the files are read is noticed later.
      String files = TlsFiles.fingerprint(settings);
      contexts = new TlsContexts(settings);
      loadedFiles = files;
      LOG.info("TLS: {}", contexts);
    }
  }

  /**
   * Starts a check for renewed files if {@code tls-auto-reload-interval} has passed. Call it
   * periodically from one thread. It does not block.
   */
  public void checkFiles() {
    long interval = settings.get(TLS_AUTO_RELOAD_INTERVAL) * 1000L;
    long now = clock.monotonicMillis();
    if (contexts != null && interval > 0 && now - checkedMillis >= interval && !isChecking) {
      checkedMillis = now;
      isChecking = true;
      Thread.startVirtualThread(
          () -> {
            try {
              reloadIfChanged();
            } finally {
              isChecking = false;
            }
          });
    }
  }

  /** Tries refused files again each time, because a certificate may not have been valid yet. */
  private synchronized void reloadIfChanged() {
    String files = TlsFiles.fingerprint(settings);
    if (files == null || files.equals(loadedFiles)) {
      return;
    }
    try {
      TlsFiles.requireComplete(settings);
      load();
      refusedFiles = null;
    } catch (ConfigException | IOException e) {
      if (!files.equals(refusedFiles)) {
        LOG.warn("The TLS files have changed, but TLS stays as it was: {}", e.getMessage());
      }
      refusedFiles = files;
    }
  }

  private @Nullable String reload() {
    try {
      load();
      if (settings.get(TLS_PORT) == 0 && encryptsHttp()) {
        // Make http-tls explicit for CONFIG REWRITE: without a tls-port, "auto" would mean "no"
        // after a restart.
        settings.update(HTTP_TLS, "yes");
      }
      return null;
    } catch (ConfigException e) {
      LOG.warn("TLS stays as it was: {}", e.getMessage());
      return "Unable to update TLS configuration. Check server logs.";
    }
  }

  /**
   * Returns the current TLS contexts. Throws if there are none, as when a CONFIG SET that enables
   * TLS is still reading the files.
   */
  private TlsContexts contexts() throws SSLException {
    TlsContexts current = contexts;
    if (current == null) {
      throw new SSLException("TLS is not configured yet");
    }
    return current;
  }

  public Certificates certificates() {
    TlsContexts current = contexts;
    return current == null ? new Certificates(null, null, null) : current.certificates();
  }

  // ---- what is encrypted

  /** Whether the link to a primary is encrypted; in a cluster, forwarded commands are too. */
  public static boolean encryptsPeers(Settings settings) {
    return settings.get(TLS_REPLICATION)
        || (settings.get(CLUSTER_ENABLED) && settings.get(TLS_CLUSTER));
  }

  /** Returns whether other servers should connect to {@code tls-port} rather than {@code port}. */
  public static boolean peersUseTlsPort(Settings settings) {
    return encryptsPeers(settings) && settings.get(TLS_PORT) != 0;
  }

  /** Records that {@code tls-port} is open. Closing it later does not turn HTTPS into HTTP. */
  public void portOpened() {
    hasHadPort = true;
  }

  /** Whether new connections to the HTTP port speak TLS. */
  public boolean encryptsHttp() {
    return switch (settings.get(HTTP_TLS)) {
      case "yes" -> true;
      case "no" -> false;
      default -> hasHadPort || settings.get(TLS_PORT) != 0;
    };
  }

  // ---- connections

  /** Makes blocking, encrypted connections to other servers. */
  public Network network() {
    return network;
  }

  /**
   * Puts TLS before all handlers of a channel. They see plaintext, and a {@link TlsPeer} as an
   * event before the first bytes.
   *
   * @throws IOException when there is no certificate; the channel must not be used then
   */
  public void secure(Channel channel, Role role) throws IOException {
    TlsTransport.install(channel, contexts().handler(role, channel.alloc()), this);
  }

  /**
   * Installs TLS on an accepted client connection.
   *
   * @param refusal the error to send to the client, or null if it was admitted
   * @return false if no handshake will take place; the caller must then close the channel
   */
  public boolean accept(Channel channel, Role role, @Nullable String refusal) {
    if (refusal != null && !mayExplain(channel, refusal)) {
      warn(nextRefusalMillis, channel, "refused", refusal);
      return false;
    }
    try {
      secure(channel, role);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * Returns whether a refused client gets a TLS handshake so that it can receive its error. Such
   * connections are not counted as clients, so only a few are allowed, and only for protected mode,
   * where the error is the operator's only hint.
   */
  private boolean mayExplain(Channel channel, String refusal) {
    if (!refusal.startsWith("DENIED") || !explanations.tryAcquire()) {
      return false;
    }
    channel.closeFuture().addListener(closed -> explanations.release());
    return true;
  }

  /** Whether a host name is in the server's certificate, other than by a wildcard. */
  public boolean isOwnName(String host) {
    TlsContexts current = contexts;
    return current != null && current.hasName(host);
  }

  /**
   * Sets the listener that receives the peer's address and the reason when this server rejects a
   * TLS handshake.
   */
  public void onRefusal(BiConsumer<String, String> listener) {
    refusals = listener;
  }

  void refused(Channel channel, String reason) {
    refusals.accept(Addresses.text(channel.remoteAddress()), reason);
  }

  String userField() {
    return settings.get(TLS_AUTH_CLIENTS_USER);
  }

  void handshakeFailed(Channel channel, SSLException cause) {
    warn(nextFailureMillis, channel, "failed", TlsTransport.reason(cause));
  }

  private void warn(AtomicLong nextMillis, Channel channel, String outcome, String reason) {
    long now = clock.monotonicMillis();
    long next = nextMillis.get();
    if (now >= next && nextMillis.compareAndSet(next, now + WARNING_MILLIS)) {
      LOG.warn(
          "TLS handshake with {} {}: {}. This is logged at most once a minute.",
          Addresses.text(channel.remoteAddress()),
          outcome,
          reason);
    }
  }
}
