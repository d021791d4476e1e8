/** The types of the values of directives. Immutable. */
@NullMarked
package io.hydrion.config.value;

import org.jspecify.annotations.NullMarked;
