/** HyperLogLog in Redis's dense and sparse layouts. The caller owns the bytes. */
@NullMarked
package io.hydrion.util.algorithm.hll;

import org.jspecify.annotations.NullMarked;
