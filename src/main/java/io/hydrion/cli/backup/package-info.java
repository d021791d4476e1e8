/**
 * Client-side tools that copy whole servers and clusters. {@link io.hydrion.cli.backup.Backup}
 * saves a full sync of each primary in a folder, {@link io.hydrion.cli.backup.Restore} sends such a
 * folder to an empty {@link io.hydrion.cli.backup.Deployment}, and {@link
 * io.hydrion.cli.backup.LiveImport} replicates from the primaries of a Redis or Valkey. {@link
 * io.hydrion.cli.backup.PartialRestore} sends some keys of a backup to a deployment in use, and
 * {@link io.hydrion.cli.backup.Reimport} a file that a node has quarantined. Backups and imports
 * use one thread per primary, and each connection is confined to one thread.
 */
@NullMarked
package io.hydrion.cli.backup;

import org.jspecify.annotations.NullMarked;
