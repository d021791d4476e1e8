package io.hydrion.cluster.gossip;

import io.hydrion.cluster.bus.JsonFile;
import io.hydrion.cluster.topology.Node;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A node's identity, which persists across restarts.
 *
 * @param id 40 hexadecimal digits
 * @param cluster the id of the cluster that it belongs to; null: it has not found one yet
 * @param returns whether it joins that cluster again if it finds itself removed
 * @param former the clusters that it has been removed from, oldest first
 * @param address of its bus at its last start; null: it has not run yet
 */
public record NodeIdentity(
    String id,
    @Nullable String cluster,
    boolean returns,
    List<String> former,
    @Nullable String address) {
  private static final String NAME = "node.json";
  private static final int BYTES_MAX = 4096;

  public NodeIdentity {
    former = former == null ? List.of() : List.copyOf(former); // node.json may omit this field
  }

  /** Reads the node's identity from a directory, or creates and saves a new identity there. */
  public static NodeIdentity loadOrCreate(Disk disk, Path directory, RandomGenerator random)
      throws IOException {
    NodeIdentity identity = load(disk, directory);
    if (identity == null) {
      identity = new NodeIdentity(Node.randomId(random), null, false, List.of(), null);
      identity.save(disk, directory);
    }
    return identity;
  }

  /** Reads the node's identity from a directory; returns null if there is none. */
  static @Nullable NodeIdentity load(Disk disk, Path directory) throws IOException {
    return JsonFile.read(disk, directory.resolve(NAME), NodeIdentity.class, BYTES_MAX);
  }

  void save(Disk disk, Path directory) throws IOException {
    JsonFile.write(disk, directory, NAME, this);
  }
}
