/**
 * Replication with Redis's protocol, as a replica and as a primary. {@link
 * io.hydrion.replication.Replication} knows which of them the server is. {@link
 * io.hydrion.replication.ReplicationHistory} identifies the stream of changes that a primary and
 * its replicas have in common, and keeps its latest part. A {@code PrimaryLink} has its own thread,
 * which receives and applies the changes of the primary; {@link io.hydrion.replication.Replicas}
 * are served by the event loops of their connections.
 */
@NullMarked
package io.hydrion.replication;

import org.jspecify.annotations.NullMarked;
