package example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.hydrion.LocalDeployment;
import io.quarkus.redis.datasource.RedisDataSource;
import io.quarkus.test.common.QuarkusTestResource;
import io.quarkus.test.common.QuarkusTestResourceLifecycleManager;
import io.quarkus.test.junit.QuarkusTest;
import jakarta.inject.Inject;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Quarkus has older versions of Netty and Vert.x than we do, and a log manager of its own. */
@QuarkusTest
@QuarkusTestResource(QuarkusApplicationTest.Server.class)
class QuarkusApplicationTest {
  public static class Server implements QuarkusTestResourceLifecycleManager {
    private LocalDeployment deployment;

    @Override
    public Map<String, String> start() {
      deployment = LocalDeployment.builder().start();
      return Map.of("quarkus.redis.hosts", "redis://" + deployment.addresses().getFirst());
    }

    @Override
    public void stop() {
      deployment.close();
    }
  }

  @Inject RedisDataSource redis;

  @Test
  void itsClient_works() {
    assertEquals(1, redis.value(Long.class).incr("n"));
  }

  @ParameterizedTest
  @EnumSource(Part.class)
  @Timeout(180)
  void allParts_workTogether(Part part) throws Exception {
    part.use();
  }
}
