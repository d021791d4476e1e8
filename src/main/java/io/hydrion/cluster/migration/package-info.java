/**
 * Moves slots from node to node, each as a whole. {@link
 * io.hydrion.cluster.migration.SlotMigrations} decides what this node gives away; a {@link
 * io.hydrion.cluster.migration.SlotExport} carries that out, on its own thread, and an {@link
 * io.hydrion.cluster.migration.SlotImport} is its other end.
 */
@NullMarked
package io.hydrion.cluster.migration;

import org.jspecify.annotations.NullMarked;
