/**
 * Paths into documents: a {@link io.hydrion.module.json.path.JsonPath} finds values, and {@link
 * io.hydrion.module.json.path.PathEdit} replaces them. Everything here belongs to one command.
 */
@NullMarked
package io.hydrion.module.json.path;

import org.jspecify.annotations.NullMarked;
