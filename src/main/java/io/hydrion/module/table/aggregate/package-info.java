/**
 * Aggregate functions, and the hash tables that assign IDs to groups and join keys. Each object
 * belongs to one thread.
 */
@NullMarked
package io.hydrion.module.table.aggregate;

import org.jspecify.annotations.NullMarked;
