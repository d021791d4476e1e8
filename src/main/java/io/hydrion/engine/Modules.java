package io.hydrion.engine;

import io.hydrion.config.Directive;
import io.hydrion.module.ServerModule;
import io.hydrion.module.event.command.EventModule;
import io.hydrion.module.json.service.JsonModule;
import io.hydrion.module.search.service.SearchModule;
import io.hydrion.module.sketch.command.SketchModule;
import io.hydrion.module.table.service.TableModule;
import io.hydrion.module.timeseries.command.TimeSeriesModule;
import io.hydrion.module.vectorset.command.VectorSetModule;
import io.hydrion.store.catalog.Catalog;
import io.hydrion.store.type.ValueTypes;
import java.util.List;

/** All modules. This is the only place in the server that names one. */
public final class Modules implements Directive.Provider {
  public static final List<ServerModule> ALL =
      List.of(
          new JsonModule(),
          new SketchModule(),
          new VectorSetModule(),
          new SearchModule(),
          new TimeSeriesModule(),
          new TableModule(),
          new EventModule());

  /** Returns Redis's value types plus those of the given modules. */
  public static ValueTypes types(List<ServerModule> modules) {
    return new ValueTypes(
        modules.stream().flatMap(module -> module.types().stream()).toList(),
        modules.stream().<Catalog.AuxReader>map(module -> module::readAux).toList());
  }

  @Override
  public List<Directive<?>> directives() {
    return ALL.stream().flatMap(module -> module.directives().stream()).toList();
  }
}
