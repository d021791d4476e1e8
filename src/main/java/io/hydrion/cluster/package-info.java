/**
 * This server as a node of a cluster. {@code Cluster} applies each new topology, {@code
 * SlotInterceptor} lets commands run only where their keys are, and {@code Proxy} forwards the
 * commands of cluster-unaware clients.
 */
@NullMarked
package io.hydrion.cluster;

import org.jspecify.annotations.NullMarked;
