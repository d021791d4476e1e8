package io.hydrion.engine;

import static io.hydrion.config.Directives.AUDIT_LOGFILE;
import static io.hydrion.config.Directives.BIND;
import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.CLUSTER_PROXY_PORT;
import static io.hydrion.config.Directives.CLUSTER_SECRET;
import static io.hydrion.config.Directives.ENABLE_DEBUG_COMMAND;
import static io.hydrion.config.Directives.ENABLE_PROTECTED_CONFIGS;
import static io.hydrion.config.Directives.ENCRYPTION_KEY_FILE;
import static io.hydrion.config.Directives.ENCRYPTION_MIGRATE;
import static io.hydrion.config.Directives.HTTP_ALLOWED_HOSTS;
import static io.hydrion.config.Directives.HTTP_CORS_ORIGIN;
import static io.hydrion.config.Directives.HTTP_PORT;
import static io.hydrion.config.Directives.PORT;
import static io.hydrion.config.Directives.REPLICAOF;
import static io.hydrion.config.Directives.REQUIREPASS;
import static io.hydrion.config.Directives.SENTINEL_AUTH;
import static io.hydrion.config.Directives.SENTINEL_PORT;
import static io.hydrion.config.Directives.TLS_CLUSTER;
import static io.hydrion.config.Directives.TLS_PORT;
import static io.hydrion.config.Directives.TLS_REPLICATION;
import static io.hydrion.config.Directives.UNIXSOCKET;
import static io.hydrion.config.Directives.UNIXSOCKETPERM;

import io.hydrion.cluster.topology.Announcement;
import io.hydrion.config.ConfigException;
import io.hydrion.config.Directive;
import io.hydrion.config.FilesInUse;
import io.hydrion.config.Settings;
import io.hydrion.config.value.ProtectedAction;
import io.hydrion.security.acl.User;
import io.hydrion.security.acl.Users;
import io.hydrion.server.ModulePort;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.io.ListenAddress;
import io.hydrion.util.io.PortableFiles;
import io.hydrion.util.text.ConfigText;
import io.hydrion.util.time.Clock;
import io.netty.util.NetUtil;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The ports and sockets that a server with given settings would open, and the resulting security
 * risks. Immutable.
 */
public final class Exposure {
  /** Passwords shorter than this are reported as guessable. */
  private static final int PASSWORD_LENGTH_MIN = 16;

  private final Settings settings;
  private final List<String> listeners = new ArrayList<>();
  private final List<String> risks = new ArrayList<>();
  private final Map<Integer, String> portNames = new HashMap<>();

  /** The client ports that other machines can connect to. */
  private final List<String> remote = new ArrayList<>();

  private Exposure(Settings settings) {
    this.settings = settings;
  }

  /**
   * Makes the checks of a start, without opening a port or touching the data.
   *
   * @throws ConfigException when the server would not start
   * @throws IOException when a certificate or a key cannot be used
   */
  public static Exposure of(Settings settings) throws IOException {
    requireListener(settings);
    DeclaredStores.check(settings);
    FilesInUse.checkConfiguration(settings);
    Exposure exposure = new Exposure(settings);
    Engine engine =
        Server.newEngine(
            settings, Modules.ALL, Clock.system(), Server.randomGenerator(), new FileDisk(), null);
    try {
      if (settings.get(CLUSTER_ENABLED)) {
        ClusterMember.checkSettings(engine);
      }
      engine.tls.start();
      exposure.findListeners(engine.tls.encryptsHttp(), engine.modules.ports);
      exposure.checkLogins(engine.context.users(), engine.admission.isProtected());
      exposure.checkPeers();
      exposure.checkSwitches();
      exposure.checkFiles();
    } catch (IllegalArgumentException e) {
      throw new IOException(e.getMessage(), e); // how Netty reports a bad certificate
    } finally {
      engine.close();
    }
    return exposure;
  }

  /** Returns a one-line description of each port and socket that would be opened. */
  public List<String> listeners() {
    return List.copyOf(listeners);
  }

  /** Returns a one-sentence description of each security risk found. */
  public List<String> risks() {
    return List.copyOf(risks);
  }

  private void findListeners(boolean encryptsHttp, List<ModulePort> ofModules) {
    List<String> bind = settings.get(BIND);
    addClientPort("RESP", settings.get(PORT), bind);
    addClientPort("RESP over TLS", settings.get(TLS_PORT), bind);
    addClientPort(
        encryptsHttp ? "HTTP over TLS" : "HTTP", settings.get(HTTP_PORT), settings.httpAddresses());
    String over = settings.get(TLS_PORT) == 0 ? "" : " over TLS";
    ofModules.forEach(port -> addClientPort(port.protocol() + over, port.number(), bind));
    if (settings.get(PORT) != 0 || settings.get(TLS_PORT) != 0) {
      addClientPort("RESP proxy" + over, settings.get(CLUSTER_PROXY_PORT), bind);
      addClientPort("Sentinel" + over, settings.get(SENTINEL_PORT), bind);
    }
    if (settings.get(CLUSTER_ENABLED)) {
      addPort("cluster bus", Announcement.busPort(settings), bind);
    }
    String socket = settings.getOrNull(UNIXSOCKET);
    if (socket != null) {
      listeners.add("RESP: Unix socket " + settings.resolveExternal(socket));
      risk(
          (settings.get(UNIXSOCKETPERM) & 2) != 0,
          "unixsocketperm lets every user of this machine connect");
    }
  }

  /** Fails if no client could reach a process with these settings. */
  static void requireListener(Settings settings) {
    boolean hasPort =
        settings.get(PORT) != 0 || settings.isEphemeral(PORT) || settings.get(TLS_PORT) != 0;
    if ((!hasPort || settings.get(BIND).isEmpty())
        && settings.getOrNull(UNIXSOCKET) == null
        && settings.httpAddresses().isEmpty()) {
      throw BIND.error("Configured to not listen anywhere, exiting.");
    }
  }

  private void addClientPort(String name, int port, List<String> addresses) {
    if (port != 0 && !addresses.isEmpty()) {
      addPort(name, port, addresses);
      if (!isLoopback(addresses)) {
        remote.add(name);
      }
    }
  }

  private void addPort(String name, int port, List<String> addresses) {
    listeners.add(name + ": port " + port + " on " + String.join(" ", addresses));
    String other = portNames.put(port, name);
    risk(other != null, other + " and " + name + " have the same port");
  }

  private static boolean isLoopback(List<String> addresses) {
    for (String text : addresses) {
      String host = ListenAddress.of(text).host();
      InetAddress address = NetUtil.createInetAddressFromIpAddressString(host);
      if (address == null ? !host.equalsIgnoreCase("localhost") : !address.isLoopbackAddress()) {
        return false;
      }
    }
    return true;
  }

  private void checkLogins(Users users, boolean isProtected) {
    boolean isReachable = !remote.isEmpty() && !isProtected;
    String who = isReachable ? "anybody on the network" : "any program on this machine";
    for (User user : users.all()) {
      risk(
          user.rules().isEnabled() && user.rules().needsNoPassword() && !portNames.isEmpty(),
          "user '" + user.name() + "' has no password: " + who + " can log in");
    }
    List<String> plain = remote.stream().filter(name -> !name.endsWith("TLS")).toList();
    risk(
        isReachable && !plain.isEmpty(),
        "passwords and data cross the network unencrypted: " + String.join(", ", plain));
    String password = settings.getOrNull(REQUIREPASS);
    if (password != null) {
      byte[] bytes = Bytes.of(ConfigText.toByteString(password));
      risk(
          users.overridesRequirepass(),
          "requirepass has no effect: the ACL rules replace the default user");
      risk(
          bytes.length < PASSWORD_LENGTH_MIN,
          "requirepass has fewer than " + PASSWORD_LENGTH_MIN + " characters");
    }
  }

  private void checkPeers() {
    if (settings.get(CLUSTER_ENABLED) && !isLoopback(settings.get(BIND))) {
      risk(
          settings.get(CLUSTER_SECRET).isEmpty(),
          "without cluster-secret, whoever may be a client may also join as a node");
      risk(!settings.get(TLS_CLUSTER), "without tls-cluster, nodes talk unencrypted");
      risk(
          settings.get(SENTINEL_PORT) != 0 && !settings.get(SENTINEL_AUTH),
          "with sentinel-auth no, anybody can list the nodes");
    }
    risk(
        !settings.get(REPLICAOF).isEmpty() && !settings.get(TLS_REPLICATION),
        "without tls-replication, masterauth and the primary's data travel unencrypted");
  }

  private void checkSwitches() {
    risk(
        settings.get(ENABLE_DEBUG_COMMAND) == ProtectedAction.YES,
        "enable-debug-command lets remote clients stall the server");
    risk(
        settings.get(ENABLE_PROTECTED_CONFIGS) == ProtectedAction.YES,
        "enable-protected-configs lets remote clients write files anywhere");
    if (!settings.httpAddresses().isEmpty()) {
      risk(
          settings.get(HTTP_CORS_ORIGIN).equals("*"),
          "http-cors-origin lets every web page use the HTTP port");
      risk(
          List.of(settings.get(HTTP_ALLOWED_HOSTS).split(" ")).contains("*"),
          "http-allowed-hosts lets web pages in by DNS rebinding");
    }
  }

  private void checkFiles() throws IOException {
    Path file = settings.file();
    if (file != null
        && Directive.all().stream()
            .anyMatch(each -> each.sensitive() && settings.isExplicit(each))) {
      checkPrivate(file);
    }
    if (DataEncryption.readKeys(settings) != null) {
      checkPrivate(settings.resolveExternal(settings.get(ENCRYPTION_KEY_FILE)));
      risk(settings.get(ENCRYPTION_MIGRATE), "encryption-migrate accepts forged plaintext");
    }
    if (!settings.get(AUDIT_LOGFILE).isEmpty()) {
      Path log = settings.resolveExternal(settings.get(AUDIT_LOGFILE));
      if (Files.isDirectory(log)
          || !Files.isWritable(Files.exists(log) ? log : log.resolveSibling("."))) {
        throw AUDIT_LOGFILE.error("Can't open the audit log: " + log + " is not writable");
      }
    }
  }

  private void checkPrivate(Path file) throws IOException {
    risk(
        (PortableFiles.mode(file) & 0004) != 0,
        "every user of this machine can read " + file + ", and any secret in it");
  }

  private void risk(boolean exists, String text) {
    if (exists) {
      risks.add(text);
    }
  }
}
