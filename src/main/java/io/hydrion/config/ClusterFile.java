package io.hydrion.config;

import static io.hydrion.config.Directives.CLUSTER_FILE;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The cluster configuration file, a JSON file that is identical on all nodes: {@code
 * {"ClusterName": …, "Nodes": [{"Host": {"Name", "IP", "Port"}, "Path": {"Data"}, "Entities":
 * [{"Name"}]}]}}.
 *
 * @param name of the cluster
 */
public record ClusterFile(String name, List<Member> members) {
  private static final int PORT_MAX = 65_535;

  private static final JsonMapper MAPPER =
      JsonMapper.builder()
          .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .build();

  /**
   * A node's entry in the cluster file.
   *
   * @param host the name by which the node finds its own entry
   * @param port the RESP port
   * @param data the data directory; empty to use the node's other settings
   * @param entities application-defined names for the data stored on the node
   */
  public record Member(String host, String ip, int port, String data, List<String> entities) {
    /** The {@code ip:port} at which clients and other nodes reach this node. */
    public String address() {
      return ip + ":" + port;
    }
  }

  /**
   * Reads a cluster configuration file.
   *
   * @throws ConfigException when it does not exist, is empty, cannot be written, or is invalid
   */
  public static ClusterFile load(Path file) {
    try {
      byte[] json = Files.readAllBytes(file);
      if (json.length == 0) {
        throw fault(file + " is empty");
      } else if (!Files.isWritable(file)) {
        throw fault(file + " cannot be written");
      }
      return parse(json);
    } catch (IOException e) {
      throw fault("can't read " + file + ": " + OsErrors.text(e));
    }
  }

  /**
   * Parses the JSON of a cluster configuration file.
   *
   * @throws ConfigException when it is invalid; the message names the field
   */
  public static ClusterFile parse(byte[] json) {
    JsonNode root;
    try {
      root = MAPPER.readTree(json);
    } catch (JsonProcessingException e) {
      throw fault("invalid JSON: " + e.getOriginalMessage());
    } catch (IOException e) {
      throw fault("invalid JSON: " + e.getMessage());
    }
    String name = text(root, "ClusterName", "ClusterName");
    List<Member> members = new ArrayList<>();
    Set<String> known = new HashSet<>();
    for (JsonNode node : root.path("Nodes")) {
      String at = "Nodes[" + members.size() + "].";
      JsonNode host = node.path("Host");
      int port = host.path("Port").asInt();
      if (!host.path("Port").canConvertToInt() || port < 1 || port > PORT_MAX) {
        throw fault(at + "Host.Port: not a port");
      }
      List<String> entities = new ArrayList<>();
      for (JsonNode entity : node.path("Entities")) {
        entities.add(text(entity, "Name", at + "Entities[" + entities.size() + "].Name"));
      }
      Member member =
          new Member(
              text(host, "Name", at + "Host.Name"),
              text(host, "IP", at + "Host.IP"),
              port,
              node.path("Path").path("Data").asText(""),
              List.copyOf(entities));
      if (!known.add(member.host) | !known.add(member.address())) {
        throw fault(at + "Host: the same as that of another node");
      }
      members.add(member);
    }
    if (members.isEmpty()) {
      throw fault("Nodes: there are none");
    }
    return new ClusterFile(name, List.copyOf(members));
  }

  private static String text(JsonNode of, String field, String path) {
    JsonNode value = of.path(field);
    if (!value.isTextual() || value.asText().isBlank()) {
      throw fault(path + ": not a text");
    }
    return value.asText();
  }

  private static ConfigException fault(String message) {
    return CLUSTER_FILE.error(message);
  }

  /** Serializes the cluster configuration as JSON. */
  public String toJson() {
    ObjectNode root = MAPPER.createObjectNode();
    root.put("ClusterName", name);
    ArrayNode nodes = root.putArray("Nodes");
    for (Member member : members) {
      ObjectNode node = nodes.addObject();
      node.putObject("Host").put("Name", member.host).put("IP", member.ip).put("Port", member.port);
      node.putObject("Path").put("Data", member.data);
      ArrayNode entities = node.putArray("Entities");
      member.entities.forEach(entity -> entities.addObject().put("Name", entity));
    }
    return root.toPrettyString() + "\n";
  }

  /** Returns the entry of the node with this host name, or null if there is none. */
  public @Nullable Member member(String host) {
    return members.stream()
        .filter(member -> Addresses.isSameHost(member.host, host))
        .findFirst()
        .orElse(null);
  }

  /**
   * Lists the fields that differ in another cluster file, with both values. Empty if the files are
   * equal.
   */
  public List<String> differences(ClusterFile other) {
    List<String> found = new ArrayList<>();
    compare(found, "ClusterName", name, other.name);
    compare(found, "Nodes", members.size() + " nodes", other.members.size() + " nodes");
    for (int i = 0; i < Math.min(members.size(), other.members.size()); i++) {
      Member here = members.get(i);
      Member there = other.members.get(i);
      String at = "Nodes[" + i + "].";
      compare(found, at + "Host.Name", here.host, there.host);
      compare(found, at + "Host.IP", here.ip, there.ip);
      compare(found, at + "Host.Port", here.port, there.port);
      compare(found, at + "Path.Data", here.data, there.data);
      compare(found, at + "Entities", here.entities, there.entities);
    }
    return found;
  }

  private static void compare(List<String> found, String field, Object here, Object there) {
    if (!here.equals(there)) {
      found.add(field + " (" + here + " here, " + there + " there)");
    }
  }
}
