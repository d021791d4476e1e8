package io.hydrion.junit;

import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Stops an application whose properties name a Redis other than the test's servers. Starters with
 * their own connection settings, such as Redisson's and JetCache's, would write to it.
 */
final class RedisAddressCheck {
  /** The property that holds the URL of the test's servers. */
  static final String URL_PROPERTY = "hydrion.test.url";

  private static final String UNCHECKED = "hydrion.test.unchecked";
  private static final String REDISSON_CONFIG = "spring.redis.redisson.config";
  private static final String REDISSON_FILE = "spring.redis.redisson.file";

  private static final Pattern ADDRESS_NAME =
      Pattern.compile(
          "(?i).*redisson\\.(file|config)|.*(redis|valkey|jetcache\\.remote).*[.-]"
              + "(hosts?|host-?name|nodes|sentinels|address(es)?)|jetcache\\.remote\\..*\\.cluster");

  /** Matches a Redis URL. Group 1 captures the addresses, without credentials. */
  private static final Pattern REDIS_URL =
      Pattern.compile("(?:redis|valkey)s?(?:-\\w+)?://(?:[^@/\\s]*@)?([\\w.:,-]*)");

  private final ApplicationProperties properties;
  private final List<String> ownAddresses;

  RedisAddressCheck(ApplicationProperties properties, List<String> ownAddresses) {
    this.properties = properties;
    this.ownAddresses = ownAddresses;
  }

  /**
   * Throws if a property points to a Redis other than the test's servers. The message omits values,
   * which may hold passwords.
   */
  void run() {
    List<String> foreign =
        properties
            .names()
            .filter(isChecked())
            .filter(name -> !addresses(name).allMatch(this::isOwn))
            .distinct()
            .sorted()
            .toList();
    if (foreign.isEmpty()) {
      return;
    }
    String remedy =
        foreign.contains(REDISSON_FILE) || foreign.contains(REDISSON_CONFIG)
            ? "set " + REDISSON_CONFIG + "=singleServerConfig: {address: '${" + URL_PROPERTY + "}'}"
            : "use ${" + URL_PROPERTY + "}, or ${hydrion.test.host} and ${hydrion.test.port}";
    throw new IllegalStateException(
        """
        @HydrionTest has stopped this test, because it could reach a real Redis through %s.
        In the test's properties, %s
        If a property is harmless, list its name in %s. See docs/guides/spring.md.\
        """
            .formatted(String.join(", ", foreign), remedy, UNCHECKED));
  }

  private Predicate<String> isChecked() {
    List<String> unchecked = split(value(UNCHECKED)).toList();
    return name -> unchecked.stream().noneMatch(name::startsWith);
  }

  /** Throws for a bean that takes the place of the properties, unless it is listed as harmless. */
  void refuseBean(String name) {
    if (isChecked().test(name)) {
      throw new IllegalStateException(
          """
          @HydrionTest has stopped this test, because it could reach a real Redis through the bean %s.
          Leave that bean out of the test. If it is harmless, list its name in %s. See docs/guides/spring.md.\
          """
              .formatted(name, UNCHECKED));
    }
  }

  /** The Redis servers that a property names. A file's name stands for the servers in that file. */
  private Stream<String> addresses(String name) {
    String withoutIndex = name.replaceFirst("\\[\\d+]$", "");
    boolean isOverridden =
        name.equals(REDISSON_FILE)
            ? !value(REDISSON_CONFIG).isEmpty()
            : !withoutIndex.equals(name) && properties.get(withoutIndex) != null;
    String value = isOverridden ? "" : value(name);
    if (!ADDRESS_NAME.matcher(withoutIndex).matches() && !REDIS_URL.matcher(value).lookingAt()) {
      return Stream.empty();
    }
    if (REDIS_URL.matcher(value).find()) {
      return Stream.of(value.split(",(?=[\\w-]+://)", -1))
          .flatMap(part -> REDIS_URL.matcher(part).results())
          .flatMap(url -> Stream.of(url.group(1).split(",", 0)));
    }
    String port = value(withoutIndex.replaceFirst("(?i)(host-?name|\\w+)$", "port"));
    return split(value).map(host -> host.contains(":") ? host : host + ":" + port);
  }

  boolean isOwn(String address) {
    return ownAddresses.contains(address.replace("localhost:", "127.0.0.1:"));
  }

  /** The effective value of a property; empty if it has none. */
  private String value(String name) {
    return Objects.toString(properties.get(name), "").strip();
  }

  private static Stream<String> split(String list) {
    return Stream.of(list.split(",", -1)).map(String::strip).filter(item -> !item.isEmpty());
  }
}
