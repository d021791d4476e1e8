package io.hydrion.util;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class FairQueueTest {
  private final FairQueue<String> queue = new FairQueue<>();

  /** The first letter of an element is its user, and the second its address. */
  private static List<Character> flow(String element) {
    return List.of(element.charAt(0), element.charAt(1));
  }

  private void add(String... elements) {
    Stream.of(elements).forEach(element -> queue.add(flow(element), element));
  }

  private List<String> drain() {
    return Stream.generate(queue::poll).limit(100).takeWhile(Objects::nonNull).toList();
  }

  @Test
  void flows_areServedRoundRobinAtEachLevel() {
    add("ax1", "ax2", "ax3", "ay1", "az1", "bx1", "bx2");
    assertThat(queue.peek()).isEqualTo("ax1");
    assertThat(drain()).containsExactly("ax1", "bx1", "ay1", "bx2", "az1", "ax2", "ax3");
    assertThat(queue.peek()).isNull();
  }

  @Test
  void remove_keepsTheOrder_andLeavesNoEmptyFlow() {
    add("ax1", "ax2", "bx1", "cx1");
    Stream.of("ax1", "bx1", "dx1").forEach(element -> queue.remove(flow(element), element));
    assertThat(drain()).containsExactly("ax2", "cx1");
  }
}
