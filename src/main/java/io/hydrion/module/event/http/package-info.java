/** The event store over HTTP and gRPC. A request belongs to the event loop that reads it. */
@NullMarked
package io.hydrion.module.event.http;

import org.jspecify.annotations.NullMarked;
