/**
 * Copies whole servers and clusters, as their client. {@link io.hydrion.cli.backup.Backup} takes a
 * full sync of each primary into a folder, {@link io.hydrion.cli.backup.Restore} sends such a
 * folder to an empty {@link io.hydrion.cli.backup.Deployment}, and {@link
 * io.hydrion.cli.backup.LiveImport} follows the primaries of a Redis or Valkey. {@link
 * io.hydrion.cli.backup.Reimport} sends a file that a node has quarantined. A backup and an import
 * have a thread for each shard; a connection belongs to one of them.
 */
@NullMarked
package io.hydrion.cli.backup;

import org.jspecify.annotations.NullMarked;
