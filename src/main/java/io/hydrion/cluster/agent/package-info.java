/**
 * {@code ClusterAgent} connects bus, gossip and Raft on one thread. Only servers with {@code
 * cluster-enabled yes} load these packages and their libraries.
 */
@NullMarked
package io.hydrion.cluster.agent;

import org.jspecify.annotations.NullMarked;
