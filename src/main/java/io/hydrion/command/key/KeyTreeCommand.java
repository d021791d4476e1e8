package io.hydrion.command.key;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.NOSCRIPT;
import static io.hydrion.protocol.spec.CommandFlags.NO_MULTI;
import static io.hydrion.protocol.spec.CommandFlags.READONLY;
import static io.hydrion.protocol.spec.CommandFlags.SKIP_SLOWLOG;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.Node;
import io.hydrion.command.KeyWalk;
import io.hydrion.command.Offload;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.GivenOptions;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Slots;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** KEYS.TREE: reports key counts and sizes by prefix, one page at a time. */
public final class KeyTreeCommand {
  /*
   * The command is stateless, and the client adds up the pages. So an abandoned scan costs nothing,
   * and each call has the caller's permissions. Counters per prefix would cost every write, and
   * could not leave out a user's forbidden keys.
   */

  private static final int LIMIT_MAX = 1000;
  private static final int COUNT_DEFAULT = 50_000;
  private static final int COUNT_MAX = 1_000_000;
  private static final int DELIMITER_MAX = 16;

  /**
   * The cost of one key against a scan's work limit: one unit for the key, and about one for its
   * hash bucket.
   */
  private static final int WORK_PER_KEY = 2;

  private final Supplier<@Nullable Cluster> currentCluster;

  /**
   * Allows one KEYS.TREE call at a time, so that any number of clients use at most one core and one
   * page's memory.
   */
  private final Semaphore permit = new Semaphore(1, true);

  public KeyTreeCommand(Supplier<@Nullable Cluster> currentCluster) {
    this.currentCluster = currentCluster;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        row("KEYS.TREE", -2, "generic", "1.0.0", READONLY | NOSCRIPT | NO_MULTI | SKIP_SLOWLOG)
            .syntax(
                "cursor [PREFIX prefix] [DELIMITER delimiter] [MATCH pattern] [TYPE type]"
                    + " [SORTBY order] [LIMIT limit:integer] [COUNT count]")
            .tips("nondeterministic_output")
            .complexity("O(1) per call, O(N) for a full iteration, N = keys")
            .summary("Adds up the number and size of keys by prefix, and lists the top keys.")
            .run(this::tree));
  }

  private void tree(Request request, RespWriter out) {
    if (!request.isLong(1) || request.longAt(1) < 0) {
      throw new CommandError("ERR invalid cursor");
    } else if (request.argc() % 2 != 0) {
      throw new CommandError(Errors.SYNTAX);
    }
    KeyTree.Options options = new KeyTree.Options();
    byte[] glob = {'*'};
    int count = COUNT_DEFAULT;
    GivenOptions given = new GivenOptions();
    for (int i = 3; i < request.argc(); i += 2) {
      given.add(request.text(i - 1, GivenOptions.NAME_MAX));
      if (request.is(i - 1, "prefix")) {
        options.prefix = bytes(request, i, KeyTree.NAME_MAX);
      } else if (request.is(i - 1, "delimiter")) {
        options.delimiter = bytes(request, i, DELIMITER_MAX);
      } else if (request.is(i - 1, "match")) {
        glob = bytes(request, i, KeyTree.NAME_MAX);
      } else if (request.is(i - 1, "type")) {
        options.type = request.text(i, KeyTree.NAME_MAX);
      } else if (request.is(i - 1, "sortby")) {
        options.order = order(request, i);
      } else if (request.is(i - 1, "limit")) {
        options.limit = number(request, i, 0, LIMIT_MAX);
      } else if (request.is(i - 1, "count")) {
        count = number(request, i, 1, COUNT_MAX);
      } else {
        throw new CommandError(Errors.SYNTAX);
      }
    }
    long cursor = request.longAt(1);
    Cluster cluster = currentCluster.get();
    KeyWalk walk = new KeyWalk(request, glob, "pttl", cluster);
    if (cluster != null && request.session().peer() != Session.Peer.NODE) {
      Node owner = cluster.view().topology().owner(walk.slotOf(cursor));
      if (owner == null || owner.hasFailed()) {
        throw new CommandError(Errors.CLUSTER_DOWN);
      } else if (!cluster.view().isSelf(owner)) {
        Offload.toNode(request, cluster, owner, 0);
        return;
      }
    }
    Page page = new Page(walk, options, cursor, count);
    request.suspension().await(page::read, (again, reply) -> page.writeTo(reply), page::end);
  }

  private static byte[] bytes(Request request, int i, int most) {
    if (request.length(i) > most) {
      throw new CommandError("ERR " + request.text(i - 1) + " is longer than " + most + " bytes");
    }
    return request.copy(i);
  }

  private static int number(Request request, int i, int least, int most) {
    long value = request.integer(i);
    if (value < least || value > most) {
      throw new CommandError(
          "ERR " + request.text(i - 1) + " must be between " + least + " and " + most);
    }
    return (int) value;
  }

  private static KeyTree.Order order(Request request, int i) {
    return Arrays.stream(KeyTree.Order.values())
        .filter(order -> order.name().equalsIgnoreCase(request.text(i, DELIMITER_MAX)))
        .findFirst()
        .orElseThrow(() -> new CommandError("ERR SORTBY must be NAME, BYTES or TTL"));
  }

  /** The state of one KEYS.TREE call. Confined to the background thread that runs it. */
  private final class Page {
    private final KeyWalk walk;
    private final KeyTree tree;
    private final long work;
    private long cursor;
    private @Nullable String error;
    private boolean hasPermit;

    Page(KeyWalk walk, KeyTree.Options options, long cursor, int count) {
      this.walk = walk;
      this.cursor = cursor;
      tree = new KeyTree(options);
      work = (long) WORK_PER_KEY * count;
    }

    void read() {
      try {
        permit.acquire();
        hasPermit = true;
        cursor = walk.read(cursor, work, tree);
      } catch (CommandError e) {
        error = e.getMessage();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        error = Errors.INTERRUPTED;
      }
    }

    void writeTo(RespWriter out) {
      if (error != null) {
        throw new CommandError(error);
      }
      tree.writeTo(out, cursor, cursor == 0 ? Slots.COUNT : walk.slotOf(cursor));
    }

    void end() {
      permit.release(hasPermit ? 1 : 0);
    }
  }
}
