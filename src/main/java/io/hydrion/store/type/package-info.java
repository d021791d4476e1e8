/**
 * Knows all built-in value types, so that the keyspace need not: {@code ValueTypes} opens stored
 * values, and a {@code ValueDraft} builds new ones on one thread.
 */
@NullMarked
package io.hydrion.store.type;

import org.jspecify.annotations.NullMarked;
