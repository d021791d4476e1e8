/**
 * The paths of the HTTP port: commands as JSON, transactions, cached documents, metrics and probes.
 * Each event loop has its own routes.
 */
@NullMarked
package io.hydrion.server.http.routes;

import org.jspecify.annotations.NullMarked;
