/**
 * This server as a node of a cluster. {@code Cluster} applies each new topology, with the help of
 * {@code NodeRole} and {@code AffectedClients}. {@code ClusterMembership} joins and leaves, {@code
 * SlotInterceptor} lets commands run only where their keys are, and {@code FanOut} runs a read on
 * all cluster shards.
 */
@NullMarked
package io.hydrion.cluster;

import org.jspecify.annotations.NullMarked;
