/**
 * Types, and typed columns in plain arrays: the immutable {@code Vector}s that queries work on, and
 * the {@code ColumnBuilder}s that one thread appends to.
 */
@NullMarked
package io.hydrion.module.table.data;

import org.jspecify.annotations.NullMarked;
