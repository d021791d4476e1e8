/**
 * Where memory comes from, and how much of it there is. A server's {@link
 * io.hydrion.memory.MemoryBudget} divides it between data and {@link io.hydrion.memory.WorkMemory}.
 * A command or query takes its part of that through a {@link io.hydrion.memory.Budget}. Keys,
 * values and large arguments lie in spans of its {@link io.hydrion.memory.SlabAllocator}. {@link
 * io.hydrion.memory.Heap} keeps the Java heap within what those leave. Everything here is
 * thread-safe.
 */
@NullMarked
package io.hydrion.memory;

import org.jspecify.annotations.NullMarked;
