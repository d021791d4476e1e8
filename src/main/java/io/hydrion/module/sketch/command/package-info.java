/**
 * The commands of probabilistic values: BF.*, CF.*, CMS.*, TOPK.* and TDIGEST.*. They have no
 * state, and run under the locks of their keys.
 */
@NullMarked
package io.hydrion.module.sketch.command;

import org.jspecify.annotations.NullMarked;
