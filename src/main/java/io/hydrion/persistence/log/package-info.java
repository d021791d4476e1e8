/**
 * The journal of changes, and the log on disk. {@code Journal} puts the effects of all commands
 * into one order for every reader. {@code AppendLog} writes them to disk; the comment at its top
 * explains its locks. A {@code LogDirectory} defines the format and the files.
 */
@NullMarked
package io.hydrion.persistence.log;

import org.jspecify.annotations.NullMarked;
