/**
 * Runs commands that have run elsewhere: those of a primary or of an append log. Each object
 * belongs to the thread that reads them.
 */
@NullMarked
package io.hydrion.execution.replay;

import org.jspecify.annotations.NullMarked;
