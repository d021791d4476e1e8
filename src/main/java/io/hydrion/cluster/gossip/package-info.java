/**
 * How nodes find each other: seeds, discovery and SWIM gossip. State belongs to the agent's thread.
 */
@NullMarked
package io.hydrion.cluster.gossip;

import org.jspecify.annotations.NullMarked;
