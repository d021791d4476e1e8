/**
 * The commands of vector sets, VADD to VSIM. {@link
 * io.hydrion.module.vectorset.command.VectorSetModule} registers them; they have no state.
 */
@NullMarked
package io.hydrion.module.vectorset.command;

import org.jspecify.annotations.NullMarked;
