/** What a type implements whose values are Java objects. */
@NullMarked
package io.hydrion.store.object;

import org.jspecify.annotations.NullMarked;
