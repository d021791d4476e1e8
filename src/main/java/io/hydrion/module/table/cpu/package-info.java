/**
 * Executes plans on the CPU. A plan becomes pipelines: batches of a source run through stages into
 * a sink, in parallel over morsels (Leis et al., SIGMOD 2014). {@link
 * io.hydrion.module.table.cpu.CpuEngine} is the entry point. Each worker has its own stages and
 * scratch arrays, and the workers' results are merged when all are done.
 *
 * <p>A loop over a batch's rows belongs in a method of its own. It makes its method hot at once,
 * and the JIT compiler would take seconds to inline the operators that the method also calls.
 */
@NullMarked
package io.hydrion.module.table.cpu;

import org.jspecify.annotations.NullMarked;
