/**
 * Moves slots from node to node, each as a whole. {@link io.hydrion.cluster.move.Moves} decides
 * what this node gives away; a {@link io.hydrion.cluster.move.Departure} carries that out, on its
 * own thread, and an {@link io.hydrion.cluster.move.Arrival} is its other end.
 */
@NullMarked
package io.hydrion.cluster.move;

import org.jspecify.annotations.NullMarked;
