package io.hydrion.memory;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class MemoryBudgetTest {
  @Test
  void limitOfAFullHeap_doesNotSinkWithEachEvictedObject() {
    SlabAllocator slabs = new SlabAllocator((length, usesReserve) -> null);
    MemoryBudget budget = new MemoryBudget(slabs);
    slabs.addObjectBytes(100_000_000);
    assertThat(slabs.tryAllocate(1000)).isNull();
    assertThat(budget.limit()).isEqualTo(90_000_000);

    slabs.addObjectBytes(-10_000_000);

    assertThat(slabs.tryAllocate(1000)).isNull();
    assertThat(budget.limit()).isEqualTo(90_000_000);
  }
}
