/** Removes expired keys and fields in the background, on the cron thread. */
@NullMarked
package io.hydrion.execution.expiry;

import org.jspecify.annotations.NullMarked;
