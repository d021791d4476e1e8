/**
 * The wire protocol: decodes RESP2, RESP3 and inline commands, and writes replies. It uses no other
 * package of ours except {@code memory} and {@code util}. No type here is thread-safe: a decoder
 * belongs to its connection, a batch and a writer belong to the I/O thread that uses them.
 */
@NullMarked
package io.hydrion.protocol;

import org.jspecify.annotations.NullMarked;
