/** Commands for keys of any type: DEL, EXPIRE, SCAN, SORT, DUMP, MIGRATE and related commands. */
@NullMarked
package io.hydrion.command.key;

import org.jspecify.annotations.NullMarked;
