package io.hydrion.cli.backup;

import io.hydrion.engine.Modules;
import io.hydrion.persistence.rdb.RdbPayloads;
import io.hydrion.store.TypeRegistry;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.store.object.ModuleInput;
import java.io.IOException;

/**
 * Receives a snapshot of which nothing may be left out, in a restore or an import. It gets search
 * indexes as catalog entries, whether Hydrion or Redis has written them.
 */
interface WholeSnapshotSink extends RdbPayloads.Sink {
  @Override
  void catalogEntry(CatalogEntry entry) throws IOException;

  @Override
  default void moduleAux(ModuleInput aux) throws IOException {
    for (CatalogEntry entry : Modules.types(Modules.ALL).readAux(aux)) {
      catalogEntry(entry);
    }
  }

  @Override
  default void moduleType(String name, int version) throws IOException {
    TypeRegistry types = Modules.types(Modules.ALL);
    types.checkFormat(name, version);
    if (types.objectType(name, version) == null) {
      throw new TransferException(
          "the source has a key of the module type '%s' version %s, which is not supported"
              .formatted(name, version));
    }
  }
}
