/**
 * The seam between the core and its features. A feature is a folder here with a {@code
 * ServerModule}, which registers what it adds on a {@code ModuleContext}. The core imports none of
 * them; {@code engine.Modules} lists them. This is internal, and no public API.
 */
@NullMarked
package io.hydrion.module;

import org.jspecify.annotations.NullMarked;
