/**
 * JSON documents. A {@link io.hydrion.module.json.Json} is immutable, so any thread may read it;
 * {@link io.hydrion.module.json.JsonCursor} takes one apart and {@link
 * io.hydrion.module.json.JsonBuilder} makes its successor. All work is charged to a {@link
 * io.hydrion.memory.Budget}.
 */
@NullMarked
package io.hydrion.module.json;

import org.jspecify.annotations.NullMarked;
