package io.hydrion.testing;

/** How a test's commands reach the server, and into how many shards its keys are cut. */
public enum TestTopology {
  IN_PROCESS(4, false),
  WIRE_1_SHARD(1, true),
  WIRE_4_SHARDS(4, true),
  WIRE_64_SHARDS(64, true);

  final int shards;
  public final boolean wire;

  TestTopology(int shards, boolean wire) {
    this.shards = shards;
    this.wire = wire;
  }
}
