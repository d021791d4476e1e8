/** Commands for replicas and their primaries, and WAIT. */
@NullMarked
package io.hydrion.command.replication;

import org.jspecify.annotations.NullMarked;
