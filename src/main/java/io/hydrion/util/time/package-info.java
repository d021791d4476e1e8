/** The clock that a server reads. An application passes its own to control expiry in tests. */
@NullMarked
package io.hydrion.util.time;

import org.jspecify.annotations.NullMarked;
