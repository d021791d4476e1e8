/**
 * The append log as a write-ahead log: segments with a checksum for each record, and checkpoints.
 * {@code WalDirectory} changes the files under its own lock.
 */
@NullMarked
package io.hydrion.persistence.wal;

import org.jspecify.annotations.NullMarked;
