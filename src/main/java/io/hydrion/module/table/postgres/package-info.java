/**
 * The PostgreSQL port, which speaks version 3.0 of the frontend/backend protocol
 * (https://www.postgresql.org/docs/15/protocol.html). It turns each statement into a command of an
 * ordinary session. {@link io.hydrion.module.table.postgres.PostgresPort} is where a client begins;
 * all other state belongs to that client's virtual thread.
 */
@NullMarked
package io.hydrion.module.table.postgres;

import org.jspecify.annotations.NullMarked;
