package io.hydrion.junit;

import io.hydrion.Hydrion;
import io.hydrion.LocalDeployment;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.test.context.junit.jupiter.SpringExtension;

/**
 * Makes the servers of a {@link HydrionTest} a part of Spring's context. Spring finds this class in
 * {@code META-INF/spring.factories}; without Spring, nothing loads it.
 */
final class SpringSupport implements ContextCustomizerFactory {
  private static final String BEAN = "hydrionTestDeployment";
  private static final String REDIS = "spring.data.redis.";

  /** The servers of the test's application context; null when it has none. */
  static @Nullable LocalDeployment deployment(ExtensionContext context) {
    return deploymentIn(SpringExtension.getApplicationContext(context));
  }

  private static @Nullable LocalDeployment deploymentIn(@Nullable ApplicationContext context) {
    return context != null && context.containsBean(BEAN)
        ? context.getBean(BEAN, LocalDeployment.class)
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
    List<Class<?>> classes = new ArrayList<>(List.of(testClass));
    while (TestContextAnnotationUtils.searchEnclosingClass(classes.getFirst())) {
      classes.addFirst(classes.getFirst().getEnclosingClass());
    }
    List<HydrionTest> annotations = DeploymentSpec.annotations(classes);
    return annotations.isEmpty() ? null : new Customizer(DeploymentSpec.of(annotations));
  }

  /**
   * Adds the test servers to a Spring context. Its equality is part of Spring's context cache key.
   */
  private record Customizer(DeploymentSpec spec) implements ContextCustomizer {
    @Override
    public void customizeContext(
        ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
      ConfigurableEnvironment environment = context.getEnvironment();
      LocalDeployment inherited = deploymentIn(context.getParent());
      LocalDeployment deployment =
          inherited != null
              ? inherited
              : start(
                  (DefaultListableBeanFactory) context.getBeanFactory(), usesSentinel(environment));
      environment
          .getPropertySources()
          .addFirst(
              new MapPropertySource(BEAN, properties(deployment, environment, spec.hasUsers())));
      List<String> addresses = new ArrayList<>(deployment.addresses());
      if (!deployment.isCluster() && (spec.replicas() > 0 || usesSentinel(environment))) {
        addresses.addAll(deployment.sentinelAddresses());
      }
      // This runs after @PropertySource files have been read, and before clients are created.
      context.addBeanFactoryPostProcessor(
          beans -> new RedisAddressCheck(environment, addresses).run());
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

  private static Map<String, Object> properties(
      LocalDeployment deployment, ConfigurableEnvironment environment, boolean hasUsers) {
    Map<String, Object> properties = new HashMap<>();
    String scheme = deployment.hasTls() ? "rediss://" : "redis://";
    URI url = URI.create(scheme + deployment.addresses().getFirst());
    properties.put(REDIS + "host", url.getHost());
    properties.put(REDIS + "port", url.getPort());
    String password = deployment.password();
    properties.put(RedisAddressCheck.URL_PROPERTY, withPassword(url, password));
    boolean hasUsername = environment.containsProperty(REDIS + "username");
    // Override the application's credentials, unless it has a username and the test declares its
    // own ACL users.
    if (!hasUsers || !hasUsername) {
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
      properties.put(REDIS + "url", withPassword(url, password));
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

  private static String withPassword(URI url, @Nullable String password) {
    String login = password == null ? null : ":" + password;
    try {
      return new URI(url.getScheme(), login, url.getHost(), url.getPort(), null, null, null)
          .toString();
    } catch (URISyntaxException e) {
      throw new AssertionError("the constructor quotes what it must", e);
    }
  }
}
