package io.hydrion.store;

import io.hydrion.store.object.ObjectType;
import io.hydrion.store.object.RedisModule;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The types of values that a keyspace can hold. */
public interface TypeRegistry {
  /** Creates the flyweight for the type of an entry's collection. */
  AggregateValue create(AggregateValue.Owner owner, Partition partition, Entry entry);

  List<ObjectType> objectTypes();

  /** The type that reads a module value; null if there is none. */
  default @Nullable ObjectType objectType(String moduleName, int version) {
    for (ObjectType type : objectTypes()) {
      if (type.moduleName().equals(moduleName)
          && (version <= type.version() || type.loader().readsLater(version))) {
        return type;
      }
    }
    return null;
  }

  /** The modules of Redis whose types these are. */
  default List<RedisModule> modules() {
    return objectTypes().stream()
        .flatMap(type -> Stream.ofNullable(type.module()))
        .distinct()
        .toList();
  }
}
