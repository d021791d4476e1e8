/**
 * Algorithms on byte strings for commands: bit operations and the longest common subsequence.
 * Nothing here has shared state.
 */
@NullMarked
package io.hydrion.util.algorithm;

import org.jspecify.annotations.NullMarked;
