package io.hydrion.cluster;

import static io.hydrion.config.Directives.CLUSTER_FILE;
import static io.hydrion.config.Directives.CLUSTER_FILE_NODE;
import static io.hydrion.config.Directives.CLUSTER_SEEDS;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.config.ClusterFile;
import io.hydrion.config.ConfigException;
import io.hydrion.config.Settings;
import io.hydrion.util.io.AtomicFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** This node's copy of the cluster configuration file that all nodes share. Thread-safe. */
final class SharedFile {
  private static final Logger LOG = LoggerFactory.getLogger(SharedFile.class);

  private final Settings settings;
  private @Nullable String written;
  private volatile boolean excludesThisNode;

  SharedFile(Settings settings) {
    this.settings = settings;
  }

  /** Whether the cluster configuration file no longer lists this node. */
  boolean excludesThisNode() {
    return excludesThisNode;
  }

  /**
   * Saves and applies the cluster configuration file. The content is null if the cluster has no
   * such file.
   */
  synchronized void adopt(@Nullable String content) {
    String path = settings.get(CLUSTER_FILE);
    if (content == null || path.isEmpty() || content.equals(written)) {
      return;
    }
    written = content;
    try {
      byte[] bytes = content.getBytes(UTF_8);
      ClusterFile file = ClusterFile.parse(bytes);
      AtomicFile.write(Path.of(path), bytes);
      excludesThisNode = file.member(settings.get(CLUSTER_FILE_NODE)) == null;
      settings.update(
          CLUSTER_SEEDS,
          file.members().stream()
              .map(ClusterFile.Member::address)
              .collect(Collectors.joining(" ")));
    } catch (IOException | ConfigException e) {
      LOG.error("The configuration of the cluster cannot be written here: {}", e.toString());
    }
  }
}
