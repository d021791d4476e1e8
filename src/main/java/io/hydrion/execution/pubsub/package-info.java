/**
 * Publish and subscribe. {@code PubSub} maps channels and patterns to their subscribers, and is
 * thread-safe. Each client's own list of subscriptions is in its {@code Session}.
 */
@NullMarked
package io.hydrion.execution.pubsub;

import org.jspecify.annotations.NullMarked;
