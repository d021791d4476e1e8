/**
 * Nearest-neighbour search among vectors. This package does not depend on the server.
 *
 * <p>A {@link io.hydrion.module.vectorset.VectorSpace} encodes vectors and measures their
 * distances. {@code NodeTable} holds them with their links, {@code Hnsw} decides the links, and
 * {@code GraphWalk} follows them. Queries read a {@code NodeView}, which needs no lock and does not
 * change.
 *
 * <p>Two classes build on these parts: {@link io.hydrion.module.vectorset.VectorIndex}, which is
 * thread-safe, and {@link io.hydrion.module.vectorset.VectorSetValue}, which is guarded by the lock
 * of its key's shard.
 */
@NullMarked
package io.hydrion.module.vectorset;

import org.jspecify.annotations.NullMarked;
