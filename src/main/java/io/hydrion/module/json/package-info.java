/**
 * JSON documents. A {@link io.hydrion.module.json.Json} is immutable, so any thread may read it;
 * {@link io.hydrion.module.json.JsonCursor} iterates over its members and {@link
 * io.hydrion.module.json.JsonBuilder} builds a modified copy. All work is charged to a {@link
 * io.hydrion.memory.Budget}.
 */
@NullMarked
package io.hydrion.module.json;

import org.jspecify.annotations.NullMarked;
