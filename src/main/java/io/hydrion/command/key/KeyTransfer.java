package io.hydrion.command.key;

import io.hydrion.command.key.MigrateCommand.Options;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.execution.change.KeysInTransit;
import io.hydrion.execution.change.KeysInTransit.Claim;
import io.hydrion.execution.session.Sessions;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.protocol.RespClient;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.util.ByteKey;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.io.Network;
import java.io.IOException;
import java.net.ConnectException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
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
   * The keys of a batch are claimed until they have been checked; see KeysInTransit. A transfer that
   * needs a key of another one waits for it, and has no claim of its own meanwhile.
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
  private static final String CLAIMED = "TRYAGAIN Another MIGRATE is sending one of the keys";

  /** What is sent for one key: its payload, or its deletion. */
  private static final class Payload {
    final int argument;
    final byte[] key;
    final boolean isGone;
    final long ttl;

    /** The key's DUMP payload; null if the key has been deleted or the payload has been sent. */
    @Nullable RdbOutput payload;

    boolean accepted;

    Payload(int argument, byte[] key, @Nullable RdbOutput payload, long ttl) {
      this.argument = argument;
      this.key = key;
      this.payload = payload;
      this.ttl = ttl;
      isGone = payload == null;
    }
  }

  private final Sessions sessions;
  private final Supplier<Network> currentNetwork;
  private final Options options;
  private final KeysInTransit inTransit;

  /** Whether this server is in a sharded cluster, where the target may not own the slot yet. */
  private final boolean isClustered;

  /** The source database of the migrating keys. */
  private final int database;

  /** The argument indexes of the keys that have not been sent yet. */
  private final Deque<Integer> waiting = new ArrayDeque<>();

  /** The argument indexes of the keys that changed in transit and must be sent again. */
  private final Deque<Integer> changed = new ArrayDeque<>();

  private final List<Payload> batch = new ArrayList<>();

  /** The claim on the keys of the batch, and on those that must be sent again. */
  private Claim claim;

  /** Whether any key has been found. */
  private boolean hasKeys;

  /** How many times the keys of the batch have been sent before. */
  private int round;

  private @Nullable RespClient target;
  private String clientAddress = "";
  private String serverAddress = "";

  /** Whether MIGRATE's target turns out to be its own source. */
  private boolean staysHere;

  /** Whether the connection to the target has failed, so that nothing more can be sent. */
  private boolean broken;

  /** How often the transfer has been continued. */
  private int turns;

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
    inTransit = request.worker().context().keysInTransit();
    claim = inTransit.newClaim(database);
    for (int key : keys) {
      waiting.add(key);
    }
  }

  /**
   * Advances the MIGRATE as far as possible under the keys' locks, and replies once all keys are
   * done.
   */
  void proceed(Request request, RespWriter out) {
    int turn = ++turns;
    Runnable task = null;
    try {
      task = advance(request);
    } finally {
      if (task == null) {
        end();
      }
    }
    if (task == null) {
      reply(out);
      return;
    }
    Runnable endUnlessContinued =
        () -> {
          if (turns == turn) {
            end();
          }
        };
    request.suspension().awaitToWrite(task, this::proceed, endUnlessContinued);
  }

  /** Returns what must be done next without the locks, or null if the transfer is over. */
  private @Nullable Runnable advance(Request request) {
    while (true) {
      settle(request);
      Claim other = gather(request);
      boolean mayWait = request.suspension().mayBlock();
      if (other != null && mayWait) {
        return () -> await(other);
      } else if (other != null) {
        ownError = CLAIMED;
        return null;
      } else if (batch.isEmpty()) {
        return null;
      } else if (mayWait && round < ROUNDS_WITHOUT_LOCKS) {
        return this::exchange;
      }
      exchange();
    }
  }

  private void await(Claim other) {
    if (!other.awaitRelease()) {
      ownError = WRITING;
      broken = true;
    }
  }

  private void reply(RespWriter out) {
    if (!targetError.isEmpty()) {
      out.error("ERR Target instance replied with error: " + targetError.substring(1));
    } else if (!ownError.isEmpty()) {
      out.error(ownError);
    } else {
      out.simple(hasKeys ? "OK" : "NOKEY");
    }
  }

  /**
   * Fills and claims the next batch, starting with keys that must be resent.
   *
   * @return the claim of another transfer if that keeps the batch empty, or else null
   */
  private @Nullable Claim gather(Request request) {
    batch.clear();
    claim.release();
    if (broken) {
      return null;
    }
    claim = inTransit.newClaim(database);
    changed.forEach(argument -> claim.add(request.key(argument)));
    boolean again = !changed.isEmpty();
    Deque<Integer> source = again ? changed : waiting;
    round = again ? round + 1 : 0;
    long bytes = 0;
    while (!source.isEmpty() && bytes < BATCH_BYTES) {
      Entry entry = request.key(source.element());
      Claim other = inTransit.claimOf(database, entry);
      if (other != null && other != claim) {
        if (batch.isEmpty()) {
          return other;
        }
        break;
      }
      int argument = source.remove();
      if (request.db().peek(entry)) {
        RdbOutput payload = DumpCommands.payload(request, entry);
        // A TTL of 0 would mean that the key never expires.
        long ttl = entry.hasExpiry() ? Math.max(1, entry.expireAt() - request.now()) : 0;
        batch.add(new Payload(argument, request.copy(argument), payload, ttl));
        bytes += payload.size() + request.length(argument) + PARCEL_BYTES;
        claim.add(entry);
        hasKeys = true;
      } else if (again) {
        batch.add(new Payload(argument, request.copy(argument), null, 0));
        bytes += request.length(argument) + PARCEL_BYTES;
      }
    }
    if (!batch.isEmpty()) {
      claim.listen();
    }
    return null;
  }

  /**
   * Deletes the keys that the target has accepted, or queues them for resending if they have
   * changed meanwhile.
   */
  private void settle(Request request) {
    if (options.copies() || staysHere) {
      return;
    }
    Set<ByteKey> seen = new HashSet<>(); // a key may be in the batch twice
    List<Payload> deleted = new ArrayList<>();
    for (Payload parcel : batch) {
      if (!parcel.accepted || !seen.add(new ByteKey(parcel.key))) {
        continue;
      }
      Entry entry = request.key(parcel.argument);
      if (claim.hasChanged(parcel.key)) {
        changed.add(parcel.argument);
      } else if (request.db().peek(entry)) {
        request.db().delete(entry, "del");
        deleted.add(parcel);
      }
    }
    if (!deleted.isEmpty()) {
      Effects effect = request.propagation().effect(1 + deleted.size()).word("DEL");
      deleted.forEach(parcel -> effect.bytes(parcel.key));
    }
  }

  /** Sends the batch and reads the replies. */
  private void exchange() {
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

  private void end() {
    claim.release();
    close();
  }

  private void close() {
    if (target != null) {
      target.close();
      target = null;
    }
  }
}
