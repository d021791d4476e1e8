/**
 * The gRPC messages of the event store, generated from {@code src/main/proto}, and their
 * conversion.
 */
@NullMarked
package io.hydrion.module.event.proto;

import org.jspecify.annotations.NullMarked;
