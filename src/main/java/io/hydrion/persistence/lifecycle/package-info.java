/**
 * Keeps data across restarts. {@link io.hydrion.persistence.lifecycle.RdbSaver} writes and loads
 * the database file, {@link io.hydrion.persistence.lifecycle.AppendLogService} runs the append log,
 * {@link io.hydrion.persistence.lifecycle.AofRewriter} compacts it, and {@link
 * io.hydrion.persistence.lifecycle.SnapshotService} coordinates the snapshots that these need.
 * Everything except {@code LogReplay} is thread-safe.
 */
@NullMarked
package io.hydrion.persistence.lifecycle;

import org.jspecify.annotations.NullMarked;
