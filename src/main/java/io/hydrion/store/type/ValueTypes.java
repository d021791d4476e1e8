package io.hydrion.store.type;

import io.hydrion.store.AggregateValue;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.TypeRegistry;
import io.hydrion.store.array.ArrayValue;
import io.hydrion.store.catalog.Catalog;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.store.hash.HashValue;
import io.hydrion.store.list.ListValue;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ObjectType;
import io.hydrion.store.set.SetValue;
import io.hydrion.store.stream.StreamValue;
import io.hydrion.store.zset.SortedSetValue;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * The registry of Redis's built-in value types, plus the object types and auxiliary data readers
 * that modules provide.
 */
public record ValueTypes(List<ObjectType> objectTypes, List<Catalog.AuxReader> auxReaders)
    implements TypeRegistry {
  public static final ValueTypes BUILT_IN = new ValueTypes(List.of(), List.of());

  @Override
  public List<CatalogEntry> readAux(ModuleInput aux) throws IOException {
    List<CatalogEntry> entries = new ArrayList<>();
    for (Catalog.AuxReader reader : auxReaders) {
      entries.addAll(reader.read(aux));
    }
    return entries;
  }

  @Override
  public AggregateValue create(AggregateValue.Owner owner, Partition partition, Entry entry) {
    return switch (entry.type()) {
      case SET -> new SetValue(owner, partition, entry);
      case HASH -> new HashValue(owner, partition, entry);
      case LIST -> new ListValue(owner, partition, entry);
      case SORTED_SET -> new SortedSetValue(owner, partition, entry);
      case STREAM -> new StreamValue(owner, partition, entry);
      case ARRAY -> new ArrayValue(owner, partition, entry);
      case STRING, OBJECT -> throw new IllegalStateException("not a collection");
    };
  }
}
