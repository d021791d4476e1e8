/**
 * JSON documents. A {@link io.hydrion.json.Json} is immutable, so any thread may read it; {@link
 * io.hydrion.json.JsonCursor} takes one apart and {@link io.hydrion.json.JsonBuilder} makes its
 * successor. All work is charged to a {@link io.hydrion.json.JsonBudget}.
 */
@NullMarked
package io.hydrion.json;

import org.jspecify.annotations.NullMarked;
