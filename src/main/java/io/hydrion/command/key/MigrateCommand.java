package io.hydrion.command.key;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.KeyFinders;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.util.io.Network;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/** MIGRATE: moves keys to another server. Thread-safe. */
public final class MigrateCommand {
  /*
   * MIGRATE keeps the locks of its keys while it sends them, so a silent target stops their shards
   * until the timeout. Without the locks, routing, pauses, role changes and other MIGRATEs would
   * all have to know about keys in transit.
   *
   * A server refuses to migrate to itself. If that timed out, as in Redis, the RESTORE would run
   * afterwards, and with REPLACE could undo another client's write.
   */

  private final Supplier<Network> currentNetwork;
  private final Set<KeyTransfer> running = ConcurrentHashMap.newKeySet();

  public MigrateCommand(Supplier<Network> currentNetwork) {
    this.currentNetwork = currentNetwork;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        row("MIGRATE", -6, "generic", "2.6.0", WRITE | LONG)
            .syntax(
                "host port key_or_empty_string=<key | empty_string=''> destination-db timeout"
                    + " [COPY]^3.0.0 [REPLACE]^3.0.0"
                    + " authentication=[AUTH password^4.0.7 | <AUTH2 username password>^6.0.0]"
                    + " [KEYS key [key ...]]^3.0.6")
            .keys(3, 3, 1, "RW ACCESS DELETE")
            .keys(KeySpec.keyword("KEYS", -2, -1, 1, 0, "RW ACCESS DELETE INCOMPLETE"))
            .keysBy(KeyFinders::migrate)
            .acl("keyspace", "dangerous")
            .tips("nondeterministic_output")
            .complexity("as DUMP and DEL here and RESTORE there, plus O(N) to send, N = bytes")
            .summary("Moves keys to another server.")
            .history("3.0.0", "options COPY and REPLACE")
            .history("3.0.6", "option KEYS")
            .history("4.0.7", "option AUTH")
            .history("6.0.0", "option AUTH2")
            .run(this::migrate));
  }

  private static final int TIMEOUT_MILLIS = 1000;

  /**
   * The options of MIGRATE.
   *
   * @param credentials the arguments for AUTH; empty: not needed
   */
  record Options(
      String host,
      int port,
      long database,
      int timeoutMillis,
      boolean copies,
      boolean replaces,
      List<byte[]> credentials) {}

  private void migrate(Request request, RespWriter out) {
    boolean copies = false;
    boolean replaces = false;
    int password = 0;
    int user = 0;
    int firstKey = 3;
    int endKey = 4;
    for (int i = 6; i < request.argc(); i++) {
      int more = request.argc() - 1 - i;
      if (request.is(i, "copy")) {
        copies = true;
      } else if (request.is(i, "replace")) {
        replaces = true;
      } else if (request.is(i, "auth") && more >= 1) {
        password = ++i;
        request.redact(password);
      } else if (request.is(i, "auth2") && more >= 2) {
        user = ++i;
        password = ++i;
        request.redact(user);
        request.redact(password);
      } else if (request.is(i, "keys")) {
        if (request.length(3) != 0) {
          throw new CommandError(
              "ERR When using MIGRATE KEYS option, the key argument must be set to the empty"
                  + " string");
        }
        firstKey = i + 1;
        endKey = request.argc();
        break;
      } else {
        throw new CommandError(Errors.SYNTAX);
      }
    }
    if (!request.isLong(5) || !request.isLong(4)) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    int[] keys = present(request, firstKey, endKey);
    Options options =
        new Options(
            request.textUpToNul(1),
            leadingNumber(request.textUpToNul(2)),
            request.longAt(4),
            timeout(request.longAt(5)),
            copies,
            replaces,
            credentials(request, user, password));
    if (keys.length == 0) {
      out.simple("NOKEY");
      return;
    }
    KeyTransfer transfer = new KeyTransfer(request, options);
    running.add(transfer);
    try {
      out.okOr(transfer.run(currentNetwork.get(), keys));
    } finally {
      running.remove(transfer);
    }
  }

  /** Makes the running transfers fail, so that a silent target does not delay the shutdown. */
  public void close() {
    running.forEach(KeyTransfer::disconnect);
  }

  /** Returns the argument indexes of the keys that exist. */
  private static int[] present(Request request, int first, int end) {
    int[] keys = new int[end - first];
    int n = 0;
    for (int i = first; i < end; i++) {
      if (request.db().read(request.key(i))) {
        keys[n++] = i;
      }
    }
    return Arrays.copyOf(keys, n);
  }

  private static int timeout(long millis) {
    return millis <= 0 ? TIMEOUT_MILLIS : (int) Math.min(millis, Integer.MAX_VALUE);
  }

  private static List<byte[]> credentials(Request request, int user, int password) {
    if (password == 0) {
      return List.of();
    }
    return user == 0
        ? List.of(request.copy(password))
        : List.of(request.copy(user), request.copy(password));
  }

  /** The number at the start of a string, as C's atoi reads it; -1 when it is no valid port. */
  private static int leadingNumber(String text) {
    String digits = text.stripLeading();
    boolean negative = digits.startsWith("-");
    digits = negative || digits.startsWith("+") ? digits.substring(1) : digits;
    int number = 0;
    for (int i = 0; i < digits.length() && Character.digit(digits.charAt(i), 10) >= 0; i++) {
      number = number * 10 + digits.charAt(i) - '0';
      if (number > Character.MAX_VALUE) {
        return -1;
      }
    }
    return negative && number > 0 ? -1 : number;
  }
}
