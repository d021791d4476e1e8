package io.hydrion.testing;

/**
 * A test setup: whether commands run in-process or over a socket, and how many shards the server
 * has.
 */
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
