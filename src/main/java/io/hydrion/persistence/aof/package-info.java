/**
 * The append log in Redis's multi-part AOF format. {@code AofDirectory} changes the files under its
 * own lock.
 */
@NullMarked
package io.hydrion.persistence.aof;

import org.jspecify.annotations.NullMarked;
