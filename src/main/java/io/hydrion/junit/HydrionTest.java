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
import org.junit.jupiter.api.parallel.ResourceLock;

/**
 * Gives a test class a running server, a primary with replicas, or a cluster. Each test begins with
 * the state that the application had after its start-up; see {@link #reset}. The constructor, the
 * tests and the lifecycle methods may take the {@link LocalDeployment} as a parameter, or its
 * primary as a {@link Hydrion}, {@link HydrionClient} or {@link Store}.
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
 * <p>In a test of Spring, Quarkus or Micronaut, the servers last as long as the application, and
 * the framework's Redis settings point to them. The application fails to start if another property
 * names a different Redis. In Spring, {@code LocalDeployment} and {@code Hydrion} are also beans,
 * and the tests may use JUnit 4 or TestNG.
 *
 * <p>When tests run in parallel, the classes with this annotation run one at a time, and so do
 * their tests. Otherwise a reset could remove the fixtures that another class is loading.
 */
@Documented
@Inherited
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@ExtendWith(HydrionExtension.class)
@ResourceLock("io.hydrion.junit.HydrionTest")
public @interface HydrionTest {
  /** Directives for all servers, each written and quoted like a line of a configuration file. */
  String[] value() default {};

  /** How many primaries a cluster has; 0: no cluster. */
  int shards() default 0;

  /** How many replicas each primary has. Outside a cluster, replicas come with a Sentinel. */
  int replicas() default 0;

  /** Whether clients connect with TLS; see {@link LocalDeployment.Builder#tls}. */
  boolean tls() default false;

  /** The state in which each test finds the servers. */
  Reset reset() default Reset.INHERIT;

  /** What happens to the servers before each test. Killed servers are replaced in any case. */
  enum Reset {
    /** Uses the choice of a more distant annotation, or {@link #STARTUP} if there is none. */
    INHERIT,
    /**
     * {@linkplain LocalDeployment#restore Restores} the state after the application's start-up.
     * That includes what {@code @BeforeAll} methods have written, except in Spring and Quarkus,
     * where several classes share an application.
     */
    STARTUP,
    /**
     * {@linkplain LocalDeployment#reset Restores} the empty servers, as they were before the
     * application started.
     */
    EMPTY,
    /** Keeps what earlier tests have left. */
    NONE
  }
}
