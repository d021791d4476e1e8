/**
 * A cluster of servers: which node serves which slot, and how all nodes come to agree on it.
 *
 * <p>{@link io.hydrion.cluster.Topology} is what they agree on, an immutable value. Only a {@link
 * io.hydrion.cluster.Change} produces the next one; {@link io.hydrion.cluster.Authority} totally
 * orders the changes from all nodes. {@link io.hydrion.cluster.Cluster} applies each topology to
 * this node, and the {@code SlotGuard} lets commands run only where their keys are.
 */
@NullMarked
package io.hydrion.cluster;

import org.jspecify.annotations.NullMarked;
