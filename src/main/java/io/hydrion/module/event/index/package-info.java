/**
 * Finds events by stream and by ID: the newest in memory, the others in immutable files. The
 * appender's thread writes; any thread may read.
 */
@NullMarked
package io.hydrion.module.event.index;

import org.jspecify.annotations.NullMarked;
