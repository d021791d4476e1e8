/**
 * What is read from the text of a statement without Calcite: the clauses of a change ({@link
 * io.hydrion.module.table.sql.text.SqlChange}), the literals of a look-up, DESCRIBE and EXPLAIN.
 * There is no shared state.
 */
@NullMarked
package io.hydrion.module.table.sql.text;

import org.jspecify.annotations.NullMarked;
