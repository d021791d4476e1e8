/** CLUSTER and its subcommands. */
@NullMarked
package io.hydrion.command.cluster;

import org.jspecify.annotations.NullMarked;
