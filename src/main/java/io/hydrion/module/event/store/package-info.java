/**
 * An on-disk event store, with streams that can be appended to, read and subscribed to. {@link
 * io.hydrion.module.event.store.EventStore} is the entry point. It is independent of the server's
 * keys and protocols, and works without a server.
 *
 * <p>An append submits an {@code AppendRequest} to the {@code Appender}, whose thread alone decides
 * order, versions and ids, and writes accepted events through a {@code SegmentWriter}. The {@code
 * EventIndex} finds events by stream and by id. An {@code EventReader} reads pages of events with a
 * {@code RecordCursor}; an {@code EventFeed} delivers them to a subscriber. The {@code Scavenger}
 * compacts segments. Decision 29 explains the file design.
 */
@NullMarked
package io.hydrion.module.event.store;

import org.jspecify.annotations.NullMarked;
