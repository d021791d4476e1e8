package io.hydrion.module.json.service;

import io.hydrion.module.ModuleContext;
import io.hydrion.module.ServerModule;
import io.hydrion.store.object.ObjectType;
import java.util.List;

/** JSON documents, as in RedisJSON. */
public final class JsonModule implements ServerModule {
  /*
   * The commands keep Redis's quirks, such as ignoring surplus arguments. A replica or an import
   * replays what Redis has accepted, so a command that we read differently would be a lost write.
   * Matches come in Redis's order on every port, although Upstash's tests expect another for $..a.
   */

  @Override
  public String name() {
    return "ReJSON";
  }

  @Override
  public int version() {
    return 8_00_08;
  }

  @Override
  public List<ObjectType> types() {
    return List.of(JsonValue.TYPE);
  }

  @Override
  public void load(ModuleContext context) {
    context.addCommands(JsonReadCommands.TABLE);
    context.addCommands(JsonWriteCommands.TABLE);
    context.addCommands(JsonScalarCommands.TABLE);
    context.addCommands(JsonArrayCommands.TABLE);
  }
}
