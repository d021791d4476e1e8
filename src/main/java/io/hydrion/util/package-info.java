/**
 * The basis of all other packages: bytes, hashing, time, and access to disk and network. Nothing
 * here knows about Redis except the function that maps a key to its hash slot.
 */
@NullMarked
package io.hydrion.util;

import org.jspecify.annotations.NullMarked;
