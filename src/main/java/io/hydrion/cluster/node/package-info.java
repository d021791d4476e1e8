/**
 * A server as a node of a cluster. {@link io.hydrion.cluster.node.Participant} connects the parts:
 * the {@code Bus} carries all messages between nodes, {@code Gossip} tracks membership, and {@code
 * Voter} takes part in the agreement on the topology. What they decide is in {@link
 * io.hydrion.cluster}. Only servers with {@code cluster-enabled yes} load this package and the
 * libraries that it needs.
 */
@NullMarked
package io.hydrion.cluster.node;

import org.jspecify.annotations.NullMarked;
