package io.hydrion.command.key;

import io.hydrion.command.key.MigrateCommand.Options;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.protocol.RespClient;
import io.hydrion.store.Entry;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.io.Network;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Transfers the keys of one MIGRATE command to another server, while their locks are held. */
final class KeyTransfer {
  /*
   * Keys are sent in batches, so that the memory for their payloads does not depend on their number.
   * As in Redis, the timeout applies to each wait for the target, and the keys that the target has
   * accepted are deleted even if the transfer then fails.
   */
  private static final int BATCH_BYTES = 1024 * 1024;

  /** The approximate overhead of a key in a batch, besides its payload. */
  private static final int PARCEL_BYTES = 100;

  private static final String TROUBLE = "IOERR error or timeout ";
  private static final String CONNECTING = TROUBLE + "connecting to the client";
  private static final String WRITING = TROUBLE + "writing to target instance";
  private static final String READING = TROUBLE + "reading to target instance";
  private static final String SAME_SERVER = "ERR Target instance is this server";

  /** What is sent for the key at an argument. */
  private record Parcel(int argument, long ttl, RdbOutput payload) {}

  private final Request request;
  private final Options options;

  /** The argument indexes of the keys that the target has accepted. */
  private final List<Integer> accepted = new ArrayList<>();

  private volatile Network.@Nullable Link link;

  /** The error to reply if the current step's I/O fails. */
  private String trouble = CONNECTING;

  /** The first error of the transfer, or null. */
  private @Nullable String error;

  KeyTransfer(Request request, Options options) {
    this.request = request;
    this.options = options;
  }

  /**
   * Sends keys, and deletes those that have moved.
   *
   * @param keys the argument indexes of keys that exist
   * @return the error to reply, or null
   */
  @Nullable String run(Network network, int[] keys) {
    try {
      Network.Link opened =
          network.connect(options.host(), options.port(), options.timeoutMillis());
      link = opened;
      RespClient target = new RespClient(opened);
      greet(target);
      if (error == null && leadsBack(opened)) {
        // The RESTOREs would wait for this command's locks, and later undo other clients' writes.
        error = SAME_SERVER;
      }
      if (error == null) {
        sendAll(target, keys);
      }
      // Each MIGRATE has a connection of its own, so a loop over keys would use up the local ports.
      opened.abort();
    } catch (IOException e) {
      // Redis reports a refused connection as a write error.
      fail(e instanceof ConnectException ? WRITING : trouble);
    } finally {
      disconnect();
      deleteAccepted();
    }
    return error;
  }

  /** Closes the connection to the target, if there is one. Any thread may call this. */
  void disconnect() {
    Network.Link current = link;
    if (current != null) {
      current.close();
    }
  }

  /** Logs in and selects the database. The target knows its new client once it has replied. */
  private void greet(RespClient target) throws IOException {
    trouble = WRITING;
    boolean logsIn = !options.credentials().isEmpty();
    if (logsIn) {
      target.send(Stream.concat(Stream.of("AUTH"), options.credentials().stream()).toArray());
    }
    target.send("SELECT", options.database());
    target.flush();
    for (int i = 0; i < (logsIn ? 2 : 1); i++) {
      readReply(target);
    }
  }

  private boolean leadsBack(Network.Link opened) {
    return request
        .worker()
        .context()
        .sessions()
        .connects(Addresses.text(opened.localAddress()), Addresses.text(opened.remoteAddress()));
  }

  private void sendAll(RespClient target, int[] keys) throws IOException {
    List<Parcel> batch = new ArrayList<>();
    long bytes = 0;
    for (int i = 0; i < keys.length; i++) {
      Entry entry = request.key(keys[i]);
      if (request.db().peek(entry)) {
        RdbOutput payload = DumpCommands.payload(request, entry);
        // A TTL of 0 would mean that the key never expires.
        long ttl = entry.hasExpiry() ? Math.max(1, entry.expireAt() - request.clock().millis()) : 0;
        batch.add(new Parcel(keys[i], ttl, payload));
        bytes += payload.size() + request.length(keys[i]) + PARCEL_BYTES;
      }
      if (bytes >= BATCH_BYTES || i == keys.length - 1) {
        exchange(target, batch);
        batch.clear();
        bytes = 0;
      }
    }
  }

  private void exchange(RespClient target, List<Parcel> batch) throws IOException {
    trouble = WRITING;
    // In a sharded cluster, the target may not own the slot yet.
    String name = request.settings().isSharded() ? "RESTORE-ASKING" : "RESTORE";
    for (Parcel parcel : batch) {
      byte[] key = request.copy(parcel.argument);
      ByteBuffer payload = ByteBuffer.wrap(parcel.payload.array(), 0, parcel.payload.size());
      if (options.replaces()) {
        target.send(name, key, parcel.ttl, payload, "REPLACE");
      } else {
        target.send(name, key, parcel.ttl, payload);
      }
    }
    target.flush();
    for (Parcel parcel : batch) {
      if (readReply(target)) {
        accepted.add(parcel.argument);
      }
    }
  }

  /**
   * Returns true for a status reply, and false for an error.
   *
   * @throws IOException when it is neither, which means that the target is not a Redis server
   */
  private boolean readReply(RespClient target) throws IOException {
    trouble = READING;
    String line = target.line();
    if (line.startsWith("-")) {
      fail("ERR Target instance replied with error: " + line.substring(1));
      return false;
    } else if (!line.startsWith("+")) {
      throw new IOException("not an answer");
    }
    return true;
  }

  private void fail(String message) {
    error = error == null ? message : error;
  }

  private void deleteAccepted() {
    List<byte[]> deleted = new ArrayList<>();
    for (int argument : accepted) {
      Entry entry = request.key(argument);
      if (!options.copies() && request.db().peek(entry)) { // a key may be named twice
        deleted.add(entry.copyKey());
        request.db().delete(entry, "del");
      }
    }
    if (!deleted.isEmpty()) {
      Effects effect = request.propagation().effect(1 + deleted.size()).word("DEL");
      deleted.forEach(effect::bytes);
    }
  }
}
