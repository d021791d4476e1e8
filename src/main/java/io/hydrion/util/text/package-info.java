/**
 * Numbers as text, exactly as the C library and Redis write them; glob patterns; quoted words.
 * Nothing here has shared state.
 */
@NullMarked
package io.hydrion.util.text;

import org.jspecify.annotations.NullMarked;
