/**
 * Remote access to a server's event store: {@link io.hydrion.module.event.client.EventClient} for
 * HTTP and gRPC, and the gRPC messages, which the server uses as well.
 *
 * <p>A client has one event loop, to which its connections and subscriptions belong.
 */
@NullMarked
package io.hydrion.module.event.client;

import org.jspecify.annotations.NullMarked;
