/** POSIX regular expressions on bytes, matched in bounded time. A matcher belongs to one thread. */
@NullMarked
package io.hydrion.util.algorithm.regex;

import org.jspecify.annotations.NullMarked;
