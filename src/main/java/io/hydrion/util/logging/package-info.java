/**
 * Replacements for Log4j in the embeddable library, whose build points our calls of {@code
 * LogManager}, {@code Logger} and {@code Level} at these classes, which pass them on to {@link
 * java.lang.System.Logger}. No source refers to them, and the server's own jar does not use them.
 * Thread-safe.
 */
@NullMarked
package io.hydrion.util.logging;

import org.jspecify.annotations.NullMarked;
