package io.hydrion.server.http.routes;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.ClusterHealth;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.Directives;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespReader;
import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.HttpErrors;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.server.http.Routes;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** {@code /cluster/members}: the nodes of a cluster, and how many more failures it can take. */
public final class ClusterRoutes implements Routes {
  private final HttpGateway gateway;
  private final Supplier<@Nullable Cluster> cluster;

  public ClusterRoutes(HttpGateway gateway, Supplier<@Nullable Cluster> cluster) {
    this.gateway = gateway;
    this.cluster = cluster;
  }

  @Override
  public void mount(Router router) {
    router.get("/cluster/members").handler(this::members);
  }

  private void members(RoutingContext context) {
    if (!gateway.backend().settings().get(Directives.CLUSTER_ENABLED)) {
      // Report that cluster mode is off without running the CLUSTER commands, whose failure would
      // add to the error statistics. Skipping their ACL check is safe, because HELLO tells every
      // user the mode.
      throw new HttpException(400, Errors.CLUSTER_DISABLED);
    }
    Exchange exchange = Exchange.begin(context, gateway);
    exchange.run(
        new OutputBuffer(64)
            .command("CLUSTER", "INFO")
            .command("CLUSTER", gateway.backend().settings().isSharded() ? "NODES" : "MEMBERS"),
        // The replies are used only to check that the client may see the cluster's state.
        replies -> {
          RespReader reader = replies.reader();
          while (reader.hasNext()) {
            if (reader.next() instanceof RespReader.ReplyError error) {
              throw new HttpException(HttpErrors.status(error.message()), error.message());
            }
          }
          exchange.respond(
              200, "application/json", json(Objects.requireNonNull(cluster.get())).toBuffer());
        });
  }

  private static JsonObject json(Cluster cluster) {
    Topology topology = cluster.view().topology();
    ClusterHealth health = cluster.quorum().health();
    JsonArray members = new JsonArray();
    JsonArray shards = new JsonArray();
    for (Node node : topology.nodes()) {
      members.add(member(node));
      if (topology.hasSlots(node.id())) {
        List<Node> replicas = topology.replicas(node.id());
        shards.add(
            new JsonObject()
                .put("primary", node.id())
                .put("slots", topology.slots(node.id()).cardinality())
                .put("replicas", replicas.stream().map(Node::id).toList())
                .put(
                    "replicasInSync",
                    replicas.stream().filter(Node::isInSync).map(Node::id).toList())
                .put("tolerance", health.shardTolerance().get(node.id())));
      }
    }
    return new JsonObject()
        .put("self", cluster.id())
        .put("replicationGroup", cluster.group() != null)
        .put("state", cluster.isUp() ? "ok" : "fail")
        .put("epoch", topology.epoch())
        .put("version", topology.version())
        .put("leader", health.leader().isEmpty() ? null : health.leader())
        .put("voters", health.voters())
        .put("quorumTolerance", health.quorumTolerance())
        .put("moves", moves(topology))
        .put("shards", shards)
        .put("members", members)
        .put("problems", health.problems());
  }

  /** How many slots are on their way from one node to another. */
  private static JsonArray moves(Topology topology) {
    Map<List<String>, Integer> counts = new LinkedHashMap<>();
    for (Node target : topology.nodes()) {
      for (int slot : topology.copies(target.id()).incoming().stream().toArray()) {
        Node owner = topology.owner(slot);
        if (owner != null) {
          counts.merge(List.of(owner.id(), target.id()), 1, Integer::sum);
        }
      }
    }
    JsonArray moves = new JsonArray();
    counts.forEach(
        (way, slots) ->
            moves.add(
                new JsonObject()
                    .put("from", way.getFirst())
                    .put("to", way.getLast())
                    .put("slots", slots)));
    return moves;
  }

  private static JsonObject member(Node node) {
    return new JsonObject()
        .put("id", node.id())
        .put("host", node.info().host())
        .put("port", node.info().port())
        .put("zone", node.info().zone())
        .put("primary", node.primary())
        .put("witness", node.info().isWitness())
        .put("failed", node.hasFailed())
        .put("oldestVersion", node.info().versions().oldest())
        .put("newestVersion", node.info().versions().newest());
  }
}
