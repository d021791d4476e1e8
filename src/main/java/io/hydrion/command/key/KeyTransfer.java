package io.hydrion.command.key;

import io.hydrion.command.key.MigrateCommand.Options;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.Sessions;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.protocol.RespClient;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.io.Network;
import java.io.IOException;
import java.net.ConnectException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Transfers the keys of one MIGRATE command to another server. Used by one thread at a time. */
final class KeyTransfer {
  /*
   * Redis blocks all clients while MIGRATE talks to the other server; here only its own client
   * waits. The payloads are made under the keys' locks, but sent and acknowledged without them;
   * then, under the locks again, each accepted key is checked. If it is unchanged, it is deleted.
   * If it has changed meanwhile, it is sent again and replaces the copy; if it has been deleted,
   * the copy is deleted too. After two such rounds, everything happens under the locks, where
   * nothing can change. In a transaction, where the client cannot wait, this is so from the start.
   *
   * Keys are sent in batches, so that neither memory nor the time under the locks depends on their
   * number.
   */
  private static final int BATCH_BYTES = 1024 * 1024;

  /** The approximate overhead of a key in transit, besides its payload. */
  private static final int PARCEL_BYTES = 100;

  private static final int ROUNDS_WITHOUT_LOCKS = 2;

  private static final String TROUBLE = "IOERR error or timeout ";
  private static final String CONNECTING = TROUBLE + "connecting to the client";
  private static final String WRITING = TROUBLE + "writing to target instance";
  private static final String READING = TROUBLE + "reading to target instance";

  /** What is sent for one key: its payload, or its deletion. */
  private static final class Payload {
    final int argument;
    final byte[] key;
    final boolean isGone;
    final long expireAt;
    final long ttl;
    final int size;
    final long sum;

    /** The key's DUMP payload; null if the key has been deleted or the payload has been sent. */
    @Nullable RdbOutput payload;

    boolean accepted;

    Payload(int argument, byte[] key, @Nullable RdbOutput payload, long expireAt, long ttl) {
      this.argument = argument;
      this.key = key;
      this.payload = payload;
      this.expireAt = expireAt;
      this.ttl = ttl;
      isGone = payload == null;
      size = payload == null ? 0 : payload.size();
      sum = payload == null ? 0 : DumpCommands.sum(payload);
    }

    /**
     * Whether another payload equals the one that was sent, judged by length and 64-bit checksum.
     */
    boolean isSame(RdbOutput other) {
      return size == other.size() && sum == DumpCommands.sum(other);
    }
  }

  private final Sessions sessions;
  private final Supplier<Network> currentNetwork;
  private final Options options;

  /** Whether this server is in a sharded cluster, where the target may not own the slot yet. */
  private final boolean isClustered;

  /** The source database of the migrating keys. */
  private final int database;

  /** The argument indexes of the keys that have not been sent yet. */
  private final Deque<Integer> waiting = new ArrayDeque<>();

  /** The argument indexes of the keys that changed in transit and must be sent again. */
  private final Deque<Integer> changed = new ArrayDeque<>();

  private final List<Payload> batch = new ArrayList<>();

  /** How many times the keys of the batch have been sent before. */
  private int round;

  private @Nullable RespClient target;
  private String clientAddress = "";
  private String serverAddress = "";

  /** Whether MIGRATE's target turns out to be its own source. */
  private boolean staysHere;

  /** Whether the connection to the target has failed, so that nothing more can be sent. */
  private boolean broken;

  /** Whether the current batch is waiting to be sent in the background, without locks. */
  private boolean awaits;

  private String targetError = "";
  private String ownError = "";

  KeyTransfer(
      Sessions sessions,
      Supplier<Network> currentNetwork,
      Request request,
      Options options,
      int[] keys) {
    this.sessions = sessions;
    this.currentNetwork = currentNetwork;
    isClustered = request.settings().isSharded();
    database = request.db().index();
    this.options = options;
    for (int key : keys) {
      waiting.add(key);
    }
  }

  /**
   * Advances the MIGRATE as far as possible under the keys' locks, and replies once all keys are
   * done.
   */
  void proceed(Request request, RespWriter out) {
    try {
      settle(request);
      gather(request);
      while (!batch.isEmpty() && !awaits) {
        if (request.suspension().mayBlock() && round < ROUNDS_WITHOUT_LOCKS) {
          awaits = true;
        } else {
          exchange();
          settle(request);
          gather(request);
        }
      }
    } finally {
      closeUnlessAwaiting();
    }
    if (awaits) {
      request.suspension().awaitToWrite(this::exchange, this::proceed, this::closeUnlessAwaiting);
    } else {
      reply(out);
    }
  }

  private void reply(RespWriter out) {
    if (!targetError.isEmpty()) {
      out.error("ERR Target instance replied with error: " + targetError.substring(1));
    } else if (!ownError.isEmpty()) {
      out.error(ownError);
    } else {
      out.ok();
    }
  }

  /** Fills the next batch, starting with keys that must be resent. */
  private void gather(Request request) {
    batch.clear();
    if (broken) {
      return;
    }
    boolean again = !changed.isEmpty();
    Deque<Integer> source = again ? changed : waiting;
    round = again ? round + 1 : 0;
    long bytes = 0;
    while (!source.isEmpty() && bytes < BATCH_BYTES) {
      int argument = source.remove();
      Entry entry = request.key(argument);
      if (request.db().peek(entry)) {
        RdbOutput payload = DumpCommands.payload(request, entry);
        long ttl = entry.hasExpiry() ? entry.expireAt() - request.now() : 0;
        batch.add(new Payload(argument, request.copy(argument), payload, entry.expireAt(), ttl));
        bytes += payload.size() + request.length(argument) + PARCEL_BYTES;
      } else if (again) {
        batch.add(new Payload(argument, request.copy(argument), null, Partition.NEVER, 0));
        bytes += request.length(argument) + PARCEL_BYTES;
      }
    }
  }

  /**
   * Deletes the keys that the target has accepted, or queues them for resending if they have
   * changed meanwhile.
   */
  private void settle(Request request) {
    if (options.copies()) {
      return;
    }
    // A key may be in the batch twice: all of them are checked before any is deleted.
    List<Payload> moved = new ArrayList<>();
    for (Payload parcel : batch) {
      if (parcel.accepted) {
        if (isUnchanged(request, parcel)) {
          moved.add(parcel);
        } else {
          changed.add(parcel.argument);
        }
      }
    }
    List<Payload> deleted = new ArrayList<>();
    for (Payload parcel : moved) {
      Entry entry = request.key(parcel.argument);
      if (!staysHere && request.db().peek(entry)) {
        request.db().delete(entry, "del");
        deleted.add(parcel);
      }
    }
    if (!deleted.isEmpty()) {
      Effects effect = request.propagation().effect(1 + deleted.size()).word("DEL");
      deleted.forEach(parcel -> effect.bytes(parcel.key));
    }
  }

  private static boolean isUnchanged(Request request, Payload parcel) {
    Entry entry = request.key(parcel.argument);
    if (!request.db().peek(entry)) {
      return parcel.isGone || parcel.expireAt <= request.now();
    }
    return !parcel.isGone
        && parcel.expireAt == entry.expireAt()
        && parcel.isSame(DumpCommands.payload(request, entry));
  }

  /** Sends the batch and reads the replies. */
  private void exchange() {
    awaits = false;
    boolean ended = false;
    String trouble = CONNECTING;
    try {
      RespClient to = target;
      boolean isNew = to == null;
      if (to == null) {
        to = connect();
      }
      trouble = WRITING;
      int greetings = isNew ? sendPreamble(to) : 0;
      trouble = READING;
      if (!areAccepted(to, greetings)) {
        broken = true;
        return;
      }
      trouble = WRITING;
      for (Payload parcel : batch) {
        send(to, parcel);
      }
      to.flush();
      trouble = READING;
      for (Payload parcel : batch) {
        boolean isHeard = !parcel.isGone || !isClustered || isAccepted(to.line(), '+');
        parcel.accepted = isAccepted(to.line(), parcel.isGone ? ':' : '+') && isHeard;
      }
      if (isNew && database == options.database()) {
        staysHere = sessions.connects(clientAddress, serverAddress);
      }
      ended = true;
    } catch (ConnectException e) {
      ownError = WRITING; // Redis reports a refused connection as a write error
      broken = true;
    } catch (IOException e) {
      ownError = trouble;
      broken = true;
    } finally {
      if (!ended) {
        close();
      }
    }
  }

  private RespClient connect() throws IOException {
    Network.Link link =
        currentNetwork.get().connect(options.host(), options.port(), options.timeoutMillis());
    clientAddress = Addresses.text(link.localAddress());
    serverAddress = Addresses.text(link.remoteAddress());
    target = new RespClient(link);
    return target;
  }

  /** Sends the commands that must precede any key; returns how many replies to expect. */
  private int sendPreamble(RespClient to) throws IOException {
    int count = 0;
    if (!options.credentials().isEmpty()) {
      to.command(1 + options.credentials().size());
      to.argument("AUTH");
      for (byte[] word : options.credentials()) {
        to.argument(word);
      }
      count++;
    }
    if (options.database() != 0) {
      to.command(2);
      to.argument("SELECT");
      to.argument(Long.toString(options.database()));
      count++;
    }
    if (count > 0) {
      to.flush();
    }
    return count;
  }

  private boolean areAccepted(RespClient from, int answers) throws IOException {
    boolean all = true;
    for (int i = 0; i < answers; i++) {
      all &= isAccepted(from.line(), '+');
    }
    return all;
  }

  private void send(RespClient to, Payload parcel) throws IOException {
    RdbOutput payload = parcel.payload;
    if (payload == null) {
      if (isClustered) {
        to.command(1);
        to.argument("ASKING");
      }
      to.command(2);
      to.argument("DEL");
      to.argument(parcel.key);
      return;
    }
    boolean replaces = options.replaces() || round > 0;
    to.command(replaces ? 5 : 4);
    to.argument(isClustered ? "RESTORE-ASKING" : "RESTORE");
    to.argument(parcel.key);
    to.argument(Long.toString(parcel.ttl));
    to.argument(payload.array(), payload.size());
    parcel.payload = null; // release the possibly large payload
    if (replaces) {
      to.argument("REPLACE");
    }
  }

  /**
   * Whether a reply has the expected type and is not an error; the first error is kept.
   *
   * @throws IOException when it is neither, which means that the target is not a Redis server
   */
  private boolean isAccepted(String line, char type) throws IOException {
    char first = line.isEmpty() ? 0 : line.charAt(0);
    if (first == '-') {
      targetError = targetError.isEmpty() ? line : targetError;
      return false;
    }
    if (first != type) {
      throw new IOException("not an answer");
    }
    return true;
  }

  private void closeUnlessAwaiting() {
    if (!awaits) {
      close();
    }
  }

  private void close() {
    if (target != null) {
      target.close();
      target = null;
    }
  }
}
