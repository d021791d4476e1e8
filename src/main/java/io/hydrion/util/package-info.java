/** Bytes, hashing and hash slots: the basis of all other packages. */
@NullMarked
package io.hydrion.util;

import org.jspecify.annotations.NullMarked;
