package io.hydrion.junit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.test.context.DynamicPropertyRegistrar;
import org.springframework.test.context.support.DynamicPropertyRegistrarBeanInitializer;
import org.springframework.test.context.support.TestPropertySourceUtils;

/**
 * Tests which properties are allowed in a Spring test. Tests with real clients are in
 * examples/spring-boot.
 */
class SpringSupportTest {
  @HydrionTest("requirepass secret")
  private static final class Application {}

  @AutoClose private final GenericApplicationContext context = new GenericApplicationContext();

  private void prepare(String properties) {
    TestPropertySourceUtils.addInlinedPropertiesToEnvironment(
        context, properties.lines().toArray(String[]::new));
    new SpringSupport()
        .createContextCustomizer(Application.class, List.of())
        .customizeContext(context, null);
  }

  private void setVariables(Map<String, Object> variables) {
    context
        .getEnvironment()
        .getPropertySources()
        .addLast(new SystemEnvironmentPropertySource("variables", variables));
  }

  @Test
  void redissonsFile_stopsTheContext_beforeAnyClientIsCreated() {
    AtomicBoolean hasConnected = new AtomicBoolean();
    context.registerBean("client", Boolean.class, () -> hasConnected.getAndSet(true));
    prepare("spring.redis.redisson.file=classpath:redisson.yaml");

    assertThatThrownBy(context::refresh)
        .hasMessageContainingAll(
            "through spring.redis.redisson.file", "{address: '${hydrion.test.url}'}");
    assertThat(hasConnected).isFalse();
  }

  @Test
  void everyOtherAddress_isNamed_withoutItsPassword() {
    String properties =
        """
        spring.redis.redisson.config=nodeAddresses: ['${hydrion.test.url}', 'redis://real:6379']
        spring.jpa.properties.hibernate.cache.redisson.config=redisson.yaml
        spring.ai.vectorstore.redis.uri=rediss://:hunter2@real
        spring.ai.chat.memory.redis.host=127.0.0.1
        spring.data.valkey.cluster.nodes[0]=real:7000
        spring.redis.host=real
        jetcache.remote.default.host=real
        jetcache.remote.other.uri=redis-sentinel://real:26379
        shop.queue=redis://[::1]:6379
        shop.locks=redis://:${UNDEFINED}@real
        """;
    prepare(properties);

    assertThatThrownBy(context::refresh)
        .hasMessageContainingAll(
            properties.lines().map(line -> line.split("=", 2)[0]).toArray(String[]::new))
        .hasMessageNotContaining("hunter2");
  }

  @Test
  void variables_andSourcesThatAreAddedLater_areCheckedToo() {
    prepare("");
    setVariables(
        Map.of(
            "SPRING_REDIS_REDISSON_FILE", "file:r.yaml", "SPRING_DATA_REDIS_URL", "redis://real"));

    assertThatThrownBy(context::refresh)
        .hasMessageContaining("spring.data.redis.url, spring.redis.redisson.file");
  }

  /** Has the name of Spring Boot's interface. */
  private interface RedisConnectionDetails {}

  private record ContainerDetails() implements RedisConnectionDetails {}

  private record PropertiesRedisConnectionDetails() implements RedisConnectionDetails {}

  private record RedisProperties() {}

  @Test
  void connectionDetails_ofTheApplication_stopTheContext() {
    context.registerBean("boot", PropertiesRedisConnectionDetails.class);
    context.registerBean("allowed", ContainerDetails.class);
    context.registerBean("container", ContainerDetails.class);
    prepare("hydrion.test.unchecked=allowed");

    assertThatThrownBy(context::refresh).hasMessageContaining("through the bean container");
  }

  /** Has the name and the getters of Spring Data's class. */
  public record LettuceConnectionFactory(String getHostName, int getPort) {}

  @Test
  void connectionFactory_withAnAddressInTheCode_stopsTheContext() {
    context.registerBean(
        "own",
        LettuceConnectionFactory.class,
        () ->
            new LettuceConnectionFactory(
                "localhost", context.getEnvironment().getProperty("hydrion.test.port", int.class)));
    context.registerBean(
        "real", LettuceConnectionFactory.class, () -> new LettuceConnectionFactory("real", 6379));
    prepare("");

    assertThatThrownBy(context::refresh).hasMessageContaining("through the bean real");
  }

  @Test
  void propertyThatABeanRegisters_stopsTheContext() {
    context.registerBean(
        DynamicPropertyRegistrar.class,
        () -> registry -> registry.add("spring.data.redis.host", () -> "real"));
    context.registerBean(DynamicPropertyRegistrarBeanInitializer.class);
    context.registerBean(RedisProperties.class);
    prepare("");

    assertThatThrownBy(context::refresh).hasMessageContaining("through spring.data.redis.host");
  }

  @Test
  void redirectedAndHarmlessProperties_areAccepted() {
    setVariables(Map.of("REDIS_URL", "redis://real", "SPRING_DATA_REDIS_HOST", "real"));
    prepare(
        """
        spring.data.redis.url=${REDIS_URL}
        spring.data.redis.cluster.nodes[0]=real:7000
        spring.redis.redisson.file=classpath:redisson.yaml
        spring.redis.redisson.config=singleServerConfig: {address: '${hydrion.test.url}'}
        jetcache.remote.default.host=localhost
        jetcache.remote.default.port=${spring.data.redis.port}
        shop.queues=${hydrion.test.url},${hydrion.test.url}/2
        shop.token=${UNDEFINED}
        spring.mail.host=real
        legacy.redis.host=real
        hydrion.test.unchecked=other, legacy.
        """);

    context.refresh();

    assertThat(context.getEnvironment().getProperty("hydrion.test.url"))
        .isEqualTo("redis://:secret@127.0.0.1:" + context.getBean(Hydrion.class).port());
  }
}
