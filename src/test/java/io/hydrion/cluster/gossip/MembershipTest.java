package io.hydrion.cluster.gossip;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.util.io.FileDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MembershipTest {
  @TempDir private Path directory;

  private Membership start() throws IOException {
    FileDisk disk = new FileDisk();
    Settings settings = new Settings(Config.builder().set("cluster-seeds", "127.0.0.1:1").build());
    return new Membership(
        NodeIdentity.loadOrCreate(disk, directory, new SplittableRandom(1)),
        settings,
        disk,
        directory);
  }

  @Test
  void removedNode_isNoBridgeBetweenItsOldAndItsNewCluster() throws IOException {
    Membership node = start();
    node.join("old");
    byte[] gossip = node.label(new byte[] {7});
    node.release(false);
    start().join("new");

    node = start();
    assertThat(node.usesSeeds()).isFalse();
    assertThat(node.admit(gossip)).isNull();

    assertThat(node.invite("old")).isTrue();
    assertThat(node.admit(gossip)).containsExactly(7);
    node.join("old");
    assertThat(start().usesSeeds()).isTrue();
  }
}
