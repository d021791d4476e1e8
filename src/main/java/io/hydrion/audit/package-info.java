/**
 * Who has done what: the {@link io.hydrion.audit.AuditLog}, and the ids of clients and requests
 * that it shares with the server's log ({@link io.hydrion.audit.Actor}). Any thread adds records;
 * the file belongs to the thread hydrion-audit.
 */
@NullMarked
package io.hydrion.audit;

import org.jspecify.annotations.NullMarked;
