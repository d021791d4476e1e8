/**
 * The few nodes that agree on the topology by Raft, and the heartbeats to their leader. State
 * belongs to the agent's thread.
 */
@NullMarked
package io.hydrion.cluster.raft;

import org.jspecify.annotations.NullMarked;
