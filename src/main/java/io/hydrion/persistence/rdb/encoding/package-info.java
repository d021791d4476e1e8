/**
 * The primitives of the RDB format: lengths, strings, listpacks, ziplists, LZF and CRC-64. Readers
 * trust no input. Each object belongs to one thread.
 */
@NullMarked
package io.hydrion.persistence.rdb.encoding;

import org.jspecify.annotations.NullMarked;
