package io.hydrion.replication;

import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.MASTERAUTH;
import static io.hydrion.config.Directives.MASTERUSER;
import static io.hydrion.config.Directives.PORT;
import static io.hydrion.config.Directives.REPLICA_ANNOUNCE_IP;
import static io.hydrion.config.Directives.REPLICA_ANNOUNCE_PORT;
import static io.hydrion.config.Directives.REQUIREPASS;
import static io.hydrion.config.Directives.TLS_PORT;

import io.hydrion.config.Settings;
import io.hydrion.durability.DatasetLoader;
import io.hydrion.durability.Quarantine;
import io.hydrion.protocol.RespClient;
import io.hydrion.security.acl.NodeLogin;
import io.hydrion.security.acl.Users;
import io.hydrion.security.tls.Tls;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.text.ConfigText;
import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The exchange between a replica and its primary before streaming starts. */
final class ReplicationHandshake {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicationHandshake.class);
  private static final int ID_LENGTH = 40;

  private final RespClient client;

  /** The primary's address as {@code host:port}. */
  private final String primary;

  private final Replication replication;
  private final Settings settings;

  /**
   * The primary's response to a sync request.
   *
   * @param isFull true for a full sync, false if only the missing changes follow
   * @param id its replication id
   * @param offset the stream offset of the full sync
   */
  record Answer(boolean isFull, String id, long offset) {}

  private final boolean isEncrypted;
  private boolean mayHaveOwnData;

  ReplicationHandshake(
      RespClient client, String primary, boolean isEncrypted, Replication replication) {
    this.isEncrypted = isEncrypted;
    this.client = client;
    this.primary = primary;
    this.replication = replication;
    settings = replication.context().settings();
  }

  /**
   * Introduces this server, and asks for the changes that it lacks.
   *
   * @param handsOver whether the other server, a replica of this one, is to become the primary
   */
  Answer begin(boolean handsOver) throws IOException {
    String pong = ask("PING");
    if (isError(pong)
        && !pong.startsWith("-NOAUTH")
        && !pong.startsWith("-NOPERM")
        // A primary with a full disk needs a replica all the more, so tolerate MISCONF.
        && !pong.startsWith("-MISCONF")
        && !pong.startsWith("-ERR operation not permitted")) {
      throw new IOException("Error reply to PING from master: '" + pong + "'");
    }
    authenticate(pong.startsWith("-NOAUTH"));
    checkNode();
    compareKeys();
    long announced = settings.get(REPLICA_ANNOUNCE_PORT);
    long port =
        announced == 0 ? settings.get(Tls.peersUseTlsPort(settings) ? TLS_PORT : PORT) : announced;
    configure("listening-port", Long.toString(port));
    String address = settings.getOrNull(REPLICA_ANNOUNCE_IP);
    if (address != null) {
      configure("ip-address", address);
    }
    configure("capa", "eof", "capa", "psync2", "capa", "events");
    configure("version", SnapshotTransfer.VALKEY_VERSION);
    return synchronize(handsOver);
  }

  private void authenticate(boolean needsLogin) throws IOException {
    String password = settings.getOrNull(MASTERAUTH);
    String user = password == null ? null : settings.getOrNull(MASTERUSER);
    if (password == null && needsLogin && settings.get(CLUSTER_ENABLED)) {
      // Nodes without a secret have the same password, or the cluster bus would refuse them.
      password = settings.getOrNull(REQUIREPASS);
    }
    if (password == null && !NodeLogin.isOn(settings)) {
      return;
    }
    if (!isEncrypted && Tls.encryptsPeers(settings)) {
      throw new IOException("tls-replication has been turned on during the handshake");
    }
    if (password == null || NodeLogin.isOn(settings)) {
      proveSecret();
    } else if (user != null) {
      auth("AUTH", ConfigText.toByteString(user), ConfigText.toByteString(password));
    } else {
      auth("AUTH", ConfigText.toByteString(password));
    }
  }

  private void proveSecret() throws IOException {
    String nonce = NodeLogin.nonce();
    NodeLogin login =
        new NodeLogin(settings, primary, nonce, auth("AUTH", Users.NODE, primary, nonce));
    if (!login.isConfirmedBy(auth("AUTH", Users.NODE, login.proof()))) {
      throw new IOException("The server does not know cluster-secret");
    }
  }

  /** Sends an authentication command to the primary, and returns the text of its reply. */
  private String auth(String... words) throws IOException {
    String reply = ask(words);
    if (isError(reply)) {
      throw new IOException("Unable to AUTH to MASTER: " + reply);
    }
    return reply.substring(1);
  }

  /**
   * Verifies that the peer is this cluster node's primary. A different node may now have the
   * primary's address, or this node may have restarted with a stale topology while its former
   * primary now serves other slots.
   */
  private void checkNode() throws IOException {
    Replication.NodePair expected = replication.nodes();
    if (expected != null) {
      String reply =
          ask(
              "REPLCONF",
              "cluster-primary",
              NodeLogin.qualify(settings, expected.primary()),
              replication.isStopping() ? "cluster-stopping-replica" : "cluster-replica",
              expected.replica());
      if (isError(reply)) {
        throw new IOException("The server is not its primary " + expected.primary() + ": " + reply);
      }
    }
  }

  /** Whether a full sync would drop keys or functions that the primary may never have seen. */
  boolean hasOwnData(DatasetLoader.Copy copy) {
    return mayHaveOwnData && (hasKeys() || copy.lacksFunctions());
  }

  /**
   * Returns whether the primary is known to have every change in this replica's dataset, so that a
   * quarantine file is redundant after a full sync.
   */
  boolean includesKeys() {
    return !mayHaveOwnData;
  }

  private boolean hasKeys() {
    return !replication.context().keyspace().isEmpty();
  }

  private void compareKeys() throws IOException {
    Quarantine quarantine = replication.quarantine();
    // Do not request a sync yet: saving this node's data to a quarantine file failed recently, and
    // a full sync may not replace the data until that succeeds.
    if (quarantine.isBackingOff()) {
      throw new IOException("this node's data has not been quarantined yet");
    }
    mayHaveOwnData =
        quarantine.isOn()
            && !replication.hasOnlyCopies()
            && (hasKeys() || replication.loading().hasFunctions())
            && !isIncluded();
  }

  private boolean isIncluded() throws IOException {
    ReplicationHistory history = replication.history();
    ReplicationHistory.Ids ids = history.ids();
    long offset = history.changedOffset();
    // Also ask whether the primary has this node's changes under the previous replication ID: a
    // node gets a new ID when it starts or is promoted, even if it then writes nothing.
    return history.isKept()
        && ((offset <= ids.previousEnd() && includes(ids.previousId(), offset))
            || includes(ids.id(), offset));
  }

  private boolean includes(String id, long offset) throws IOException {
    return !isError(ask("REPLCONF", "cluster-includes", id + ":" + offset));
  }

  /** Sends an optional REPLCONF setting to the primary. An error reply is only logged. */
  private void configure(String... what) throws IOException {
    String[] words = new String[what.length + 1];
    words[0] = "REPLCONF";
    System.arraycopy(what, 0, words, 1, what.length);
    String reply = ask(words);
    if (isError(reply)) {
      LOG.info("Master does not understand REPLCONF {}: {}", what[0], reply);
    }
  }

  private Answer synchronize(boolean handsOver) throws IOException {
    ReplicationHistory history = replication.history();
    // Without a backlog, the replication offset was not tracked, so a partial resync is impossible.
    String own = history.isKept() ? idToResume() : null;
    boolean mayResume = own != null && !history.isPartial(own);
    String id = own != null && mayResume ? own : "?";
    if (mayResume && isAheadOnlyBySignals(id)) {
      history.rewind(id);
    }
    String next = mayResume ? Long.toString(history.offset() + 1) : "-1";
    LOG.info("Trying a partial resynchronization (request {}:{}).", id, next);
    if (handsOver) {
      replication.failover().beginRequest();
    }
    String reply = handsOver ? ask("PSYNC", id, next, "FAILOVER") : ask("PSYNC", id, next);
    String[] words = reply.split(" ");
    if (words[0].equals("+CONTINUE")) {
      return new Answer(false, words.length > 1 ? id(words[1]) : history.ids().id(), 0);
    }
    if (words[0].equals("+FULLRESYNC")
        && words.length == 3
        && Bytes.isLong(Bytes.of(words[2]), 0, words[2].length())
        && Long.parseLong(words[2]) >= 0) {
      LOG.info("Full resync from master: {}:{}", words[1], words[2]);
      return new Answer(true, id(words[1]), Long.parseLong(words[2]));
    }
    throw new IOException("Unexpected reply to PSYNC from master: " + reply);
  }

  /**
   * Returns whether this cluster node has nothing that its primary lacks, except for commands that
   * change nothing, such as the last pings of a former primary.
   */
  private boolean isAheadOnlyBySignals(String id) throws IOException {
    ReplicationHistory history = replication.history();
    return replication.nodes() != null
        && history.changedOffset() < history.offset()
        && !includes(id, history.offset())
        && includes(id, history.changedOffset());
  }

  /**
   * Returns the replication ID to send in PSYNC. A cluster node always starts as a primary with a
   * new ID, so the ID in its loaded files is preferred. That requires the primary to have all of
   * this node's events, which may be newer than the files' offset: a partial resync compares only
   * events that the primary has.
   */
  private String idToResume() throws IOException {
    String restored = replication.nodes() == null ? null : replication.history().restoredId();
    if (restored != null) {
      long end = replication.replicatedState().end();
      if (end == 0 || !isError(ask("REPLCONF", "cluster-events", Long.toString(end)))) {
        return restored;
      }
    }
    return replication.history().ids().id();
  }

  private static String id(String text) throws IOException {
    if (text.length() != ID_LENGTH) {
      throw new IOException("Master replied with wrong replication id: " + text);
    }
    return text;
  }

  private String ask(String... words) throws IOException {
    client.send((Object[]) words);
    client.flush();
    return SnapshotTransfer.line(client);
  }

  private static boolean isError(String reply) {
    return reply.startsWith("-");
  }

  /**
   * Sends REPLCONF ACK with the applied replication offset.
   *
   * @param synced the offset up to which the append log is fsynced, or -1 if there is no append log
   */
  void acknowledge(long offset, long synced) throws IOException {
    if (synced < 0) {
      client.send("REPLCONF", "ACK", offset);
    } else {
      client.send("REPLCONF", "ACK", offset, "FACK", synced);
    }
    client.flush();
  }

  /** Everything that the primary sends from here on. */
  Disk.Input stream() {
    return SnapshotTransfer.stream(client, replication::countReceived);
  }

  /** Waits for the primary to start sending the RDB snapshot. */
  SnapshotTransfer transfer() throws IOException {
    return SnapshotTransfer.begin(client, replication::countReceived);
  }
}
