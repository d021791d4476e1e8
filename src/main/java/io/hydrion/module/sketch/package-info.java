/**
 * Probabilistic values, laid out as in Redis's files: {@link BloomValue}, {@link CuckooValue},
 * {@link CountMinValue}, {@link TopKValue} and {@link TDigestValue}. Each is guarded by the lock of
 * its key's shard. What a change does depends only on its arguments and on what is saved, so that
 * it can be replayed.
 */
@NullMarked
package io.hydrion.module.sketch;

import org.jspecify.annotations.NullMarked;
