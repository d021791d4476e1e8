/**
 * Java records as rows of a server's tables. {@link
 * io.hydrion.module.table.typed.TableRowProcessor} generates the columns of each {@link
 * io.hydrion.module.table.typed.TableRow} at compile time, and {@link
 * io.hydrion.module.table.typed.TypedTable} turns calls into TABLE commands for any client. The
 * run-time types are immutable and use no reflection.
 */
@NullMarked
package io.hydrion.module.table.typed;

import org.jspecify.annotations.NullMarked;
