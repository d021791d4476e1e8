/**
 * Who has done what: the {@link io.hydrion.security.audit.AuditLog}, and the ids of clients and
 * requests that it shares with the server's log ({@link io.hydrion.security.audit.Actor}). Any
 * thread adds records; the file belongs to the thread hydrion-audit.
 */
@NullMarked
package io.hydrion.security.audit;

import org.jspecify.annotations.NullMarked;
