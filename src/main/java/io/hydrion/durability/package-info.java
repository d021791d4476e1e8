/**
 * Keeps data across restarts. {@link io.hydrion.durability.RdbSaver} writes and loads the database
 * file, {@link io.hydrion.durability.AppendLogService} runs the append log, {@link
 * io.hydrion.durability.AofRewriter} compacts it, and {@link io.hydrion.durability.SnapshotService}
 * coordinates the snapshots that these need. Everything except {@code LogReplay} is thread-safe.
 */
@NullMarked
package io.hydrion.durability;

import org.jspecify.annotations.NullMarked;
