package io.hydrion.junit;

import io.hydrion.Hydrion;
import io.hydrion.LocalDeployment;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.PayloadApplicationEvent;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.test.context.junit.jupiter.SpringExtension;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Makes the servers of a {@link HydrionTest} a part of Spring's context. Spring finds this class in
 * {@code META-INF/spring.factories}; without Spring, nothing loads it.
 */
final class SpringSupport implements ContextCustomizerFactory {
  /*
   * Spring caches a context with its connections, so the servers must live as long as it does. One
   * server per JVM would keep classes from having their own directives.
   */

  private static final String BEAN = "hydrionTestDeployment";
  private static final String SERVERS_BEAN = "hydrionTestServers";
  private static final String REDIS = "spring.data.redis.";

  /** The servers of the test's application context; null when it has none. */
  static @Nullable ResettableServers servers(ExtensionContext context) {
    return serversIn(SpringExtension.getApplicationContext(context));
  }

  static @Nullable ResettableServers serversIn(@Nullable ApplicationContext context) {
    return context != null && context.containsBean(SERVERS_BEAN)
        ? context.getBean(SERVERS_BEAN, ResettableServers.class)
        : null;
  }

  /**
   * Whether Spring resolves this parameter. If so, we must not, because JUnit refuses a parameter
   * that two extensions support.
   */
  static boolean autowires(ParameterContext parameter, ExtensionContext context) {
    return new SpringExtension().supportsParameter(parameter, context);
  }

  @Override
  public @Nullable ContextCustomizer createContextCustomizer(
      Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
    List<HydrionTest> annotations = annotations(testClass);
    return annotations.isEmpty() ? null : new Customizer(DeploymentSpec.of(annotations));
  }

  static List<HydrionTest> annotations(Class<?> testClass) {
    List<Class<?>> classes = new ArrayList<>(List.of(testClass));
    while (TestContextAnnotationUtils.searchEnclosingClass(classes.getFirst())) {
      classes.addFirst(classes.getFirst().getEnclosingClass());
    }
    return DeploymentSpec.annotations(classes);
  }

  /**
   * Adds the test servers to a Spring context. Its equality is part of Spring's context cache key.
   */
  private record Customizer(DeploymentSpec spec) implements ContextCustomizer {
    @Override
    public void customizeContext(
        ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
      ConfigurableEnvironment environment = context.getEnvironment();
      DefaultListableBeanFactory beans = (DefaultListableBeanFactory) context.getBeanFactory();
      ResettableServers inherited = serversIn(context.getParent());
      ResettableServers servers =
          inherited != null
              ? inherited.forChildContext()
              : new ResettableServers(spec, start(beans, usesSentinel(environment)));
      beans.registerSingleton(SERVERS_BEAN, servers);
      context.addApplicationListener(
          event -> {
            if (isBootReady(event)) {
              servers.markStarted();
            }
          });
      LocalDeployment deployment = servers.deployment;
      environment
          .getPropertySources()
          .addFirst(new MapPropertySource(BEAN, properties(servers, environment)));
      List<String> addresses = new ArrayList<>(deployment.addresses());
      if (!deployment.isCluster() && (spec.replicas() > 0 || usesSentinel(environment))) {
        addresses.addAll(deployment.sentinelAddresses());
      }
      RedisAddressCheck check = new RedisAddressCheck(new SpringProperties(environment), addresses);
      // This runs after @PropertySource files have been read, and before clients are created.
      context.addBeanFactoryPostProcessor(any -> check.run());
      beans.addBeanPostProcessor(
          new BeanCheck(check, !hasList(environment, REDIS + "masterreplica.nodes")));
    }

    private LocalDeployment start(DefaultListableBeanFactory beans, boolean needsSentinel) {
      LocalDeployment deployment = (needsSentinel ? spec.withSentinel() : spec).start();
      beans.registerSingleton(BEAN, deployment);
      // Register the test servers before any client beans, so that Spring closes the servers last.
      beans.registerDisposableBean(BEAN, deployment::close);
      RootBeanDefinition primary = new RootBeanDefinition(Hydrion.class, deployment::primary);
      // Do not cache the bean: a failover changes the primary.
      primary.setScope(BeanDefinition.SCOPE_PROTOTYPE);
      beans.registerBeanDefinition("hydrionTestPrimary", primary);
      return deployment;
    }
  }

  /**
   * Checks the addresses that beans supply, before a client is created from them.
   *
   * @param checksFactories false with a static list of replicas, which a factory does not reveal
   */
  private record BeanCheck(RedisAddressCheck check, boolean checksFactories)
      implements BeanPostProcessor {
    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
      String type = bean.getClass().getSimpleName();
      if (type.endsWith("RedisProperties")) {
        check.run(); // a DynamicPropertyRegistrar may have added properties since the first check
      } else if (!type.startsWith("Properties") // Spring Boot's own, which read the properties
          && ClassUtils.getAllInterfacesAsSet(bean).stream()
              .anyMatch(it -> it.getSimpleName().endsWith("RedisConnectionDetails"))) {
        check.refuseBean(name);
      } else if (checksFactories
          && type.matches("(Lettuce|Jedis)ConnectionFactory")
          && !addresses(bean).allMatch(check::isOwn)) {
        check.refuseBean(name);
      }
      return bean;
    }

    /** The servers that a connection factory of Spring Data Redis is about to connect to. */
    private static Stream<String> addresses(Object factory) {
      Object sentinel = get(factory, "getSentinelConfiguration");
      Object cluster = get(factory, "getClusterConfiguration");
      Object nodes =
          sentinel != null
              ? get(sentinel, "getSentinels")
              : cluster != null ? get(cluster, "getClusterNodes") : null;
      return nodes instanceof Collection<?> all
          ? all.stream().map(node -> get(node, "getHost") + ":" + get(node, "getPort"))
          : Stream.of(get(factory, "getHostName") + ":" + get(factory, "getPort"));
    }

    private static @Nullable Object get(Object bean, String getter) {
      Method method = ClassUtils.getMethodIfAvailable(bean.getClass(), getter);
      return method == null ? null : ReflectionUtils.invokeMethod(method, bean);
    }
  }

  /**
   * Whether an event is the last of Spring Boot's start-up, which follows the application's
   * runners.
   */
  private static boolean isBootReady(ApplicationEvent event) {
    return event instanceof PayloadApplicationEvent<?> change
        && change.getPayload() instanceof Enum<?> state
        && state.name().equals("ACCEPTING_TRAFFIC");
  }

  private static Map<String, Object> properties(
      ResettableServers servers, ConfigurableEnvironment environment) {
    LocalDeployment deployment = servers.deployment;
    Map<String, Object> properties = new HashMap<>(servers.properties());
    properties.put(REDIS + "host", servers.url().getHost());
    properties.put(REDIS + "port", servers.url().getPort());
    String password = deployment.password();
    boolean hasUsername = environment.containsProperty(REDIS + "username");
    // Override the application's credentials, unless it has a username and the test declares its
    // own ACL users.
    if (!servers.spec.hasUsers() || !hasUsername) {
      if (password != null) {
        properties.put(REDIS + "password", password);
      }
      if (hasUsername || environment.containsProperty(REDIS + "password")) {
        // Without requirepass, the default user accepts any password.
        properties.put(REDIS + "username", "default");
      }
    }
    properties.put(REDIS + "ssl.enabled", deployment.hasTls());
    if (deployment.hasTls()) {
      properties.put(REDIS + "ssl.bundle", "hydrion");
      properties.put(
          "spring.ssl.bundle.pem.hydrion.truststore.certificate",
          deployment.certificateFile().toUri().toString());
    }
    // Also override the URL and node lists, which take precedence over host and port. A test must
    // not reach the application's real servers.
    if (environment.containsProperty(REDIS + "url")) {
      properties.put(
          REDIS + "url",
          servers.redirect(new SpringProperties(environment).get(REDIS + "url")).getFirst());
    }
    for (String kind : List.of("cluster", "masterreplica")) {
      String nodes = REDIS + kind + ".nodes";
      if ((deployment.isCluster() && kind.equals("cluster")) || hasList(environment, nodes)) {
        properties.put(nodes, String.join(",", deployment.addresses()));
      }
    }
    if (usesSentinel(environment)) {
      properties.put(REDIS + "sentinel.nodes", String.join(",", deployment.sentinelAddresses()));
      properties.put(REDIS + "sentinel.master", deployment.sentinelPrimaryName());
      properties.put(REDIS + "sentinel.username", "");
      properties.put(REDIS + "sentinel.password", "");
    }
    return properties;
  }

  private static boolean usesSentinel(ConfigurableEnvironment environment) {
    return environment.containsProperty(REDIS + "sentinel.master")
        || hasList(environment, REDIS + "sentinel.nodes");
  }

  private static boolean hasList(ConfigurableEnvironment environment, String name) {
    return environment.containsProperty(name) || environment.containsProperty(name + "[0]");
  }
}
