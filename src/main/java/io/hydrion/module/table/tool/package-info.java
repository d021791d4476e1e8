/**
 * The tools {@code hydrion table load} and {@code hydrion gpu}. Each runs on its caller's thread.
 */
@NullMarked
package io.hydrion.module.table.tool;

import org.jspecify.annotations.NullMarked;
