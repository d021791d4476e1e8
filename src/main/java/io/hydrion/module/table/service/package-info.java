/** Tables as part of a server: the value type, TABLE.* and CODEC.*. */
@NullMarked
package io.hydrion.module.table.service;

import org.jspecify.annotations.NullMarked;
