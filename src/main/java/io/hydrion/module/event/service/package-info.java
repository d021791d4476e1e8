/**
 * The event store as part of a server: {@code EventService} opens it, and the rest connects it to
 * subscribers, replicas and the cluster. Thread-safe.
 */
@NullMarked
package io.hydrion.module.event.service;

import org.jspecify.annotations.NullMarked;
