/** Geohashes and shapes on the globe, computed as Redis does. Nothing here has shared state. */
@NullMarked
package io.hydrion.util.algorithm.geo;

import org.jspecify.annotations.NullMarked;
