/**
 * Paths into documents: a {@link io.hydrion.module.json.path.JsonPath} finds values, and {@link
 * io.hydrion.module.json.path.PathEdit} replaces them. Each instance is used by a single command
 * execution.
 */
@NullMarked
package io.hydrion.module.json.path;

import org.jspecify.annotations.NullMarked;
