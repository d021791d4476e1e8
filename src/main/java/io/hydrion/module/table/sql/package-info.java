/**
 * SQL for tables: {@link io.hydrion.module.table.sql.Sql} turns a statement into a {@link
 * io.hydrion.module.table.plan.Plan}. Apache Calcite parses, checks and rearranges it. That library
 * is optional, and loaded with the first statement: only {@code Sql} may be used without it.
 */
@NullMarked
package io.hydrion.module.table.sql;

import org.jspecify.annotations.NullMarked;
