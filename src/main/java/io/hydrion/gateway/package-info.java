/**
 * The HTTP port: commands as JSON, as Upstash's clients send them, transactions, cached documents,
 * metrics. {@link io.hydrion.gateway.Gateway} starts and stops it, {@link
 * io.hydrion.gateway.Access} checks who may use it, and each class named {@code …Routes} serves
 * some paths; new ones are mounted in {@link io.hydrion.gateway.EventLoopServer}.
 *
 * <p>Commands run through {@link io.hydrion.engine.LocalConnection}, on the event loop that has
 * read the request. A connection, its sessions and its requests belong to that loop.
 */
@NullMarked
package io.hydrion.gateway;

import org.jspecify.annotations.NullMarked;
