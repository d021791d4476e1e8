/**
 * Regular expressions on bytes or UTF-8, matched in bounded time. A matcher belongs to one thread.
 */
@NullMarked
package io.hydrion.util.algorithm.regex;

import org.jspecify.annotations.NullMarked;
