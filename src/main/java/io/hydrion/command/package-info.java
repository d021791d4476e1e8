/**
 * Helpers shared by the command families. Each family has a subpackage, with a table of definitions
 * at the top of each file and the handlers below in the same order. A handler reads its arguments,
 * works on its keys and writes the reply. It does not lock its keys, write to the append log or
 * send notifications; the executor does.
 */
@NullMarked
package io.hydrion.command;

import org.jspecify.annotations.NullMarked;
