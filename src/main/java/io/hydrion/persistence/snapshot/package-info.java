/**
 * Writes all keys as they are at one moment, while clients go on changing them. The comment at the
 * top of {@link io.hydrion.persistence.snapshot.Snapshot} explains how.
 */
@NullMarked
package io.hydrion.persistence.snapshot;

import org.jspecify.annotations.NullMarked;
