/**
 * Tables of typed columns, in memory: {@link io.hydrion.module.table.Table} holds row groups, and a
 * query works on a {@link io.hydrion.module.table.TableSnapshot} of the table. Writers of a table
 * take its lock; what a snapshot shows is immutable. The package is independent of commands and the
 * server.
 *
 * <pre>{@code
 * Table table = new Table(Schema.builder().column("id", Type.I64).build());
 * table.insert(new Rows(table.schema()).add(1L));
 * while (table.maintain()) {} // encodes full row groups: now and then, on any thread
 * Plan scan = new Scan("table", table);
 * Plan wanted = new Filter(scan, ExpressionParser.parse("id = 1", scan::column));
 * Result result = CpuEngine.execute(wanted, Query.unlimited());
 * }</pre>
 *
 * <p>Below it {@code data} has types and columns; above it {@code expression} and {@code plan} have
 * the relational algebra, {@code cpu} executes plans, and {@code format} reads and writes Arrow,
 * CSV and whole tables.
 */
@NullMarked
package io.hydrion.module.table;

import org.jspecify.annotations.NullMarked;
