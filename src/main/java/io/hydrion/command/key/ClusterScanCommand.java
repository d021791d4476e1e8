package io.hydrion.command.key;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.command.KeyWalk;
import io.hydrion.command.ScanOptions;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.store.Keyspace;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import io.hydrion.util.Slots;
import java.util.List;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Valkey's CLUSTERSCAN: a scan of all nodes, whose cursor is routed like a key. */
public final class ClusterScanCommand {
  /*
   * A cursor is fingerprint-{tag}-bucket. Its hash tag leads to the slot at which the scan goes on.
   * The bucket only has a meaning under the same hash seed, which the fingerprint stands for: after
   * a restart, a failover or a move, the slot is scanned again from its start.
   */
  private static final Pattern CURSOR = Pattern.compile("(\\w+)-\\{[^}]*}-(\\d{1,14})");

  private static final int CURSOR_LENGTH_MAX = 128;
  private static final String START_AND_END = "0";

  /** The maximum number of slots that one CLUSTERSCAN call examines. */
  private static final int SLOTS_MAX = 1024;

  /** For each slot, a number whose digits hash to it. Computed at the first use. */
  private static final class Tags {
    static final int[] BY_SLOT = new int[Slots.COUNT];

    static {
      int missing = Slots.COUNT;
      for (int number = 1; missing > 0; number++) {
        byte[] tag = Bytes.of(Integer.toString(number));
        int slot = Slots.of(tag, 0, tag.length);
        if (BY_SLOT[slot] == 0) {
          BY_SLOT[slot] = number;
          missing--;
        }
      }
    }

    private Tags() {}
  }

  private final Supplier<@Nullable Cluster> currentCluster;

  public ClusterScanCommand(Supplier<@Nullable Cluster> currentCluster) {
    this.currentCluster = currentCluster;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        CommandDefinition.row("CLUSTERSCAN", -2, "cluster", "9.1.0", CommandFlags.READONLY)
            .syntax("cursor:string [MATCH pattern] [COUNT count] [TYPE type] [SLOT slot]")
            .keys(1, 1, 1, "NOT_KEY")
            .acl("keyspace")
            .tips("nondeterministic_output", "request_policy:special", "response_policy:special")
            .complexity("O(1) per call, O(N) for a full iteration, N = keys")
            .summary("Iterates over the keys of all nodes.")
            .run(this::clusterScan));
  }

  private void clusterScan(Request request, RespWriter out) {
    ScanOptions options = new ScanOptions(request, ScanOptions.Of.CLUSTER_KEYS, 1);
    options.read();
    Cluster cluster = currentCluster.get();
    if (cluster == null) {
      throw new CommandError(Errors.CLUSTER_DISABLED);
    }
    KeyFilter filter = new KeyFilter(request, true);
    filter.match(options.pattern());
    String type = options.type();
    if (type != null) {
      filter.type(type);
    }
    if (options.slot() >= 0) {
      filter.slots(
          Math.max(filter.firstSlot(), options.slot()),
          Math.min(filter.lastSlot(), options.slot()));
    }
    String next =
        request.is(1, START_AND_END)
            ? startOf(filter.firstSlot(), filter.lastSlot())
            : scan(request, cluster, options, filter);
    out.array(2);
    out.bulk(next);
    filter.found().writeTo(out);
  }

  /** Continues CLUSTERSCAN at the request's cursor, and returns the next cursor. */
  private static String scan(
      Request request, Cluster cluster, ScanOptions options, KeyFilter filter) {
    Matcher cursor = CURSOR.matcher(request.length(1) > CURSOR_LENGTH_MAX ? "" : request.text(1));
    int slot = request.slot(1);
    int last = filter.lastSlot();
    if (!cursor.matches()) {
      throw new CommandError("ERR Invalid cursor");
    } else if (options.slot() >= 0 && options.slot() != slot) {
      throw new CommandError("ERR Cursor slot mismatch with SLOT argument");
    } else if (slot < filter.firstSlot() || slot > last) {
      return startOf(Math.max(slot, filter.firstSlot()), last);
    }
    Keyspace keyspace = request.keyspace();
    String fingerprint =
        Long.toHexString(SeededHash.of(Bytes.EMPTY, 0, 0, keyspace.seed()) >>> Integer.SIZE);
    long bucket = fingerprint.equals(cursor.group(1)) ? Long.parseLong(cursor.group(2)) : 0;
    int end = endOfLocalSlots(cluster.view(), keyspace, slot, Math.min(last + 1, slot + SLOTS_MAX));
    filter.slots(slot, end - 1);
    long next =
        ScanCommands.scan(
            request, filter, (bucket << ScanCommands.SLOT_BITS) | slot, options.count());
    if (filter.isFull()) {
      throw new CommandError(NoMemoryException.WORK_ERROR);
    } else if (end == slot || endOfLocalSlots(cluster.view(), keyspace, slot, end) != end) {
      // Fail if a scanned slot is no longer entirely on this node, because keys may have migrated
      // away before the scan reached them.
      throw new CommandError(KeyWalk.MOVING);
    }
    return next == 0
        ? startOf(end, last)
        : cursor(fingerprint, (int) next & (Slots.COUNT - 1), next >>> ScanCommands.SLOT_BITS);
  }

  /** The first slot of a range whose keys are not all on this node, or the end of the range. */
  private static int endOfLocalSlots(TopologyView view, Keyspace keyspace, int from, int end) {
    int slot = from;
    while (slot < end
        && !keyspace.isHidden(slot)
        && (view.serves(slot) || replicates(view, slot))) {
      slot++;
    }
    return slot;
  }

  private static boolean replicates(TopologyView view, int slot) {
    Node self = view.self();
    Node owner = view.topology().owner(slot);
    return self != null && owner != null && owner.id().equals(self.primary());
  }

  private static String startOf(int slot, int lastSlot) {
    return slot > lastSlot ? START_AND_END : cursor("0", slot, 0);
  }

  private static String cursor(String fingerprint, int slot, long bucket) {
    return fingerprint + "-{" + Tags.BY_SLOT[slot] + "}-" + bucket;
  }
}
