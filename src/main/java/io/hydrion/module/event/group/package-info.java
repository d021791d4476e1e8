/**
 * Consumer groups, with which several workers share events. {@link EventGroups} has the operations.
 * Each {@link EventGroup} has a lock, which guards its {@link GroupState}; {@link GroupBatch}
 * chooses the events of one reply. The state is stored in the event log, and memory only caches it.
 */
@NullMarked
package io.hydrion.module.event.group;

import org.jspecify.annotations.NullMarked;
