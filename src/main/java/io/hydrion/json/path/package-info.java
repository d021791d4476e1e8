/**
 * Paths into documents: a {@link io.hydrion.json.path.JsonPath} finds values, and {@link
 * io.hydrion.json.path.PathEdit} replaces them. Everything here belongs to one command.
 */
@NullMarked
package io.hydrion.json.path;

import org.jspecify.annotations.NullMarked;
