package io.hydrion.module.vectorset.command;

import io.hydrion.module.ModuleContext;
import io.hydrion.module.ServerModule;
import io.hydrion.module.vectorset.VectorSetValue;
import io.hydrion.store.object.ObjectType;
import java.util.List;

/** Vector sets, as in Redis 8. */
public final class VectorSetModule implements ServerModule {
  @Override
  public String name() {
    return "vectorset";
  }

  @Override
  public List<ObjectType> types() {
    return List.of(VectorSetValue.TYPE);
  }

  @Override
  public void load(ModuleContext context) {
    context.addCommands(VectorSetCommands.table(context.queries()));
  }
}
