/** The interfaces for value types that are stored as Java objects. */
@NullMarked
package io.hydrion.store.object;

import org.jspecify.annotations.NullMarked;
