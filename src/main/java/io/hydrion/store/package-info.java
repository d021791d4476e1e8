/**
 * The storage of keys and values. A {@link io.hydrion.store.Keyspace} is divided into {@link
 * io.hydrion.store.Shard}s by hash slot. For each database, a shard has a {@link
 * io.hydrion.store.Partition}: an {@link io.hydrion.store.arena.Arena} of flat records, and a
 * {@link io.hydrion.store.KeyIndex} for each slot. A shard's lock guards all state below it; {@link
 * io.hydrion.store.ShardLocks} explains how threads lock several shards without a deadlock. Nothing
 * here knows RESP.
 */
@NullMarked
package io.hydrion.store;

import org.jspecify.annotations.NullMarked;
