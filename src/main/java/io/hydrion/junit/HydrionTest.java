package io.hydrion.junit;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.LocalDeployment;
import io.hydrion.Store;
import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Gives a test class a running server, a primary with replicas, or a cluster. It is {@linkplain
 * LocalDeployment#reset reset} before each test. The constructor, the tests and the lifecycle
 * methods may take the {@link LocalDeployment} as a parameter, or its primary as a {@link Hydrion},
 * {@link HydrionClient} or {@link Store}.
 *
 * <pre>{@code
 * @HydrionTest
 * class CacheTest {
 *   @Test
 *   void remembers(Hydrion server) {
 *     var jedis = new Jedis("localhost", server.port());
 *     ...
 *   }
 * }
 * }</pre>
 *
 * <p>The annotations of enclosing classes, superclasses and interfaces count too, also within an
 * annotation of your own. The nearest directive wins, as does the nearest element that is not at
 * its default. A nested class that changes nothing uses the servers of its enclosing class.
 *
 * <p>In a Spring test, the servers belong to the application context, and last as long as Spring
 * caches it. The properties {@code spring.data.redis.*} point to them, and {@code LocalDeployment}
 * and {@code Hydrion} are beans. The context fails to start if another property names a different
 * Redis.
 *
 * <p>When tests run in parallel, those that share servers run one at a time.
 */
@Documented
@Inherited
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@ExtendWith(HydrionExtension.class)
public @interface HydrionTest {
  /** Directives for all servers, each written and quoted like a line of a configuration file. */
  String[] value() default {};

  /** How many primaries a cluster has; 0: no cluster. */
  int shards() default 0;

  /** How many replicas each primary has. Outside a cluster, replicas come with a Sentinel. */
  int replicas() default 0;

  /** Whether clients connect with TLS; see {@link LocalDeployment.Builder#tls}. */
  boolean tls() default false;
}
