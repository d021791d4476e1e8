/**
 * The cluster state that all nodes agree on. A {@code Topology} is immutable; only a {@code
 * TopologyChange} produces the next one, and the {@code MetadataQuorum} puts the changes of all
 * nodes in one order.
 */
@NullMarked
package io.hydrion.cluster.topology;

import org.jspecify.annotations.NullMarked;
