/**
 * Tables of typed columns, in memory: {@link io.hydrion.module.table.Table} holds row groups, and a
 * query works on a {@link io.hydrion.module.table.TableSnapshot} of the table. Writers of a table
 * create a new version, so a snapshot never changes. The package is independent of commands and the
 * server.
 *
 * <pre>{@code
 * Schema schema = Schema.builder().column("id", Type.I64).build();
 * Rows rows = new Rows(schema).add(1L);
 * Table table = Table.empty(schema).with(rows);
 * Plan scan = new Scan("table", table);
 * Plan wanted = new Filter(scan, ExpressionParser.parse("id = 1", scan::column));
 * Result result = CpuEngine.execute(wanted, Query.unlimited());
 * }</pre>
 *
 * <p>The subpackage {@code data} has types and columns, {@code expression} and {@code plan} have
 * the relational algebra, {@code cpu} executes plans, and {@code format} reads and writes Arrow,
 * CSV and whole tables.
 */
@NullMarked
package io.hydrion.module.table;

import org.jspecify.annotations.NullMarked;
