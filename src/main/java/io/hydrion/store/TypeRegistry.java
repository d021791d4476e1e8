package io.hydrion.store;

import io.hydrion.store.object.ObjectType;
import java.util.List;

/** The types of values that a keyspace can hold. */
public interface TypeRegistry {
  /** Creates the flyweight for the type of an entry's collection. */
  AggregateValue create(AggregateValue.Owner owner, Partition partition, Entry entry);

  List<ObjectType> objectTypes();
}
