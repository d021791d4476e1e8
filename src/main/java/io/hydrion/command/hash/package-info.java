/** Commands for hashes and the expiry of their fields. */
@NullMarked
package io.hydrion.command.hash;

import org.jspecify.annotations.NullMarked;
