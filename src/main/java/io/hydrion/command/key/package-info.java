/** Commands for keys of any type: DEL, EXPIRE, SCAN, SORT, DUMP, MIGRATE and their kin. */
@NullMarked
package io.hydrion.command.key;

import org.jspecify.annotations.NullMarked;
