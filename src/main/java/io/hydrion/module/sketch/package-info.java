/**
 * Probabilistic values, laid out as in Redis's files: {@link BloomValue}, {@link CuckooValue},
 * {@link CountMinValue}, {@link TopKValue} and {@link TDigestValue}. Each is guarded by the lock of
 * its key's shard. The result of an update depends only on its arguments and the persisted state,
 * so that replay is deterministic.
 */
@NullMarked
package io.hydrion.module.sketch;

import org.jspecify.annotations.NullMarked;
