package io.hydrion.command.cluster;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Slots;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** CLUSTER SLOT-STATS: how many keys the slots of this node, or of its primary, have. */
final class SlotStats {
  private static final int LIMIT = 16;

  private record Count(int slot, long keys) {}

  private SlotStats() {}

  static void reply(Cluster cluster, Request request, RespWriter out) {
    if (request.argc() == 5 && request.is(2, "slotsrange")) {
      range(cluster, request, out);
    } else if (request.is(2, "orderby")) {
      ordered(cluster, request, out);
    } else {
      out.error(
          "ERR unknown subcommand or wrong number of arguments for '"
              + request.text(1)
              + "'. Try CLUSTER HELP.");
    }
  }

  private static boolean isBetween(Request request, int i, int least, int most) {
    return request.isLong(i) && request.longAt(i) >= least && request.longAt(i) <= most;
  }

  private static void range(Cluster cluster, Request request, RespWriter out) {
    if (!isBetween(request, 3, 0, Slots.COUNT - 1) || !isBetween(request, 4, 0, Slots.COUNT - 1)) {
      throw new CommandError(Errors.BAD_SLOT);
    }
    long first = request.longAt(3);
    long last = request.longAt(4);
    if (first > last) {
      out.error("ERR Start slot number " + first + " is greater than end slot number " + last);
    } else {
      write(
          counts(cluster, request)
              .filter(count -> count.slot >= first && count.slot <= last)
              .toList(),
          out);
    }
  }

  private static void ordered(Cluster cluster, Request request, RespWriter out) {
    if (!request.is(3, "key-count")) {
      throw new CommandError("ERR Unrecognized sort metric for ORDERBY.");
    }
    long limit = LIMIT;
    int limits = 0;
    int orders = 0;
    boolean ascends = false;
    for (int i = 4; i < request.argc(); i++) {
      if (request.is(i, "limit") && i + 1 < request.argc()) {
        if (!isBetween(request, ++i, 1, Slots.COUNT)) {
          throw new CommandError(
              "ERR Limit has to lie in between 1 and 16384 (maximum number of slots).");
        }
        limit = request.longAt(i);
        limits++;
      } else if (request.is(i, "asc") || request.is(i, "desc")) {
        ascends = request.is(i, "asc");
        orders++;
      } else {
        throw new CommandError(Errors.SYNTAX);
      }
      if (limits > 1 || orders > 1) {
        throw new CommandError("ERR Multiple filters of the same type are disallowed.");
      }
    }
    Comparator<Count> order = Comparator.comparingLong(Count::keys);
    write(
        counts(cluster, request).sorted(ascends ? order : order.reversed()).limit(limit).toList(),
        out);
  }

  private static Stream<Count> counts(Cluster cluster, Request request) {
    TopologyView view = cluster.view();
    Node self = view.self();
    String primary = self == null ? null : self.primary();
    return view.topology().slots(primary == null ? cluster.id() : primary).stream()
        .mapToObj(slot -> new Count(slot, request.keyspace().slotSize(slot)));
  }

  private static void write(List<Count> counts, RespWriter out) {
    out.array(counts.size());
    for (Count count : counts) {
      out.array(2);
      out.integer(count.slot);
      out.map(1);
      out.bulk("key-count");
      out.integer(count.keys);
    }
  }
}
