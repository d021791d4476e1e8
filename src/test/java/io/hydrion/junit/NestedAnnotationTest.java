package io.hydrion.junit;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.LocalDeployment;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** Tests a class of which only a nested class has the annotation. */
class NestedAnnotationTest {
  private static LocalDeployment used;

  @AfterAll
  static void servers_areClosedWithTheAnnotatedClass() {
    assertThat(used.servers()).isEmpty();
  }

  @Nested
  @HydrionTest
  class Annotated {
    @Test
    void test_getsAServer(LocalDeployment deployment) {
      used = deployment;
      assertThat(deployment.servers()).hasSize(1);
    }
  }
}
