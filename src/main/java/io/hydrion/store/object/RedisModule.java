package io.hydrion.store.object;

import java.util.List;

/**
 * A module of Redis whose commands and types are built in here. Clients look for its name.
 *
 * @param version 10,000 times the major version, plus 100 times the minor one, plus the patch
 * @param categories the ACL categories of its commands
 */
public record RedisModule(String name, int version, List<String> categories) {
  public static final RedisModule JSON = new RedisModule("ReJSON", 80008, List.of("json"));

  public static final RedisModule BLOOM =
      new RedisModule("bf", 80008, List.of("bloom", "cuckoo", "cms", "topk", "tdigest"));
}
