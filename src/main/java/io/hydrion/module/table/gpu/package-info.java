/**
 * Executes parts of plans on an NVIDIA GPU: {@link io.hydrion.module.table.gpu.GpuEngine} replaces
 * the parts that it can compute there with their results, and leaves the rest to the CPU engine. It
 * generates a {@link io.hydrion.module.table.gpu.Kernel} for each shape of query, which the driver
 * compiles; {@link io.hydrion.module.table.gpu.Pass} is the place to start reading. A device serves
 * one query at a time, whose thread holds the lock of {@link
 * io.hydrion.module.table.gpu.SharedDevice}.
 */
@NullMarked
package io.hydrion.module.table.gpu;

import org.jspecify.annotations.NullMarked;
