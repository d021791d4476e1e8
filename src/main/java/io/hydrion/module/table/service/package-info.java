/**
 * Tables as part of a server: the value type, TABLE.* and CODEC.*, and the threads that run
 * queries.
 */
@NullMarked
package io.hydrion.module.table.service;

import org.jspecify.annotations.NullMarked;
