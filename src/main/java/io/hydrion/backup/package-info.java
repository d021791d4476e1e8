/**
 * Copies whole servers and clusters, as their client. {@link io.hydrion.backup.Backup} takes a full
 * sync of each primary into a folder, {@link io.hydrion.backup.Restore} sends such a folder to an
 * empty {@link io.hydrion.backup.Deployment}, and {@link io.hydrion.backup.LiveImport} follows the
 * primaries of a Redis or Valkey. {@link io.hydrion.backup.Reimport} sends a file that a node has
 * set aside. A backup and an import have a thread for each shard; a connection belongs to one of
 * them.
 */
@NullMarked
package io.hydrion.backup;

import org.jspecify.annotations.NullMarked;
