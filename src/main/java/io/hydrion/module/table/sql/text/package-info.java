/**
 * The SQL parsing that works without Calcite: tokens, table names and parameters, the clauses of a
 * statement that modifies a table ({@link io.hydrion.module.table.sql.text.SqlChange}), the
 * literals of a simple lookup query, DESCRIBE and EXPLAIN. There is no shared state.
 */
@NullMarked
package io.hydrion.module.table.sql.text;

import org.jspecify.annotations.NullMarked;
