/**
 * Where memory comes from, and how much of it there is. A server's {@link
 * io.hydrion.memory.MemoryBudget} counts what its parts hold. Keys and values lie in spans of its
 * {@link io.hydrion.memory.SlabAllocator}; large buffers come from the {@link
 * io.hydrion.memory.BufferPool}. Both reuse memory, and ask {@link io.hydrion.memory.Heap} for
 * more. Everything here is thread-safe.
 */
@NullMarked
package io.hydrion.memory;

import org.jspecify.annotations.NullMarked;
