/** The values of the event store's API: events, selections and results. All are immutable. */
@NullMarked
package io.hydrion.module.event;

import org.jspecify.annotations.NullMarked;
