package io.hydrion.engine;

import io.hydrion.module.json.service.JsonValue;
import io.hydrion.module.sketch.BloomValue;
import io.hydrion.module.sketch.CountMinValue;
import io.hydrion.module.sketch.CuckooValue;
import io.hydrion.module.sketch.TDigestValue;
import io.hydrion.module.sketch.TopKValue;
import io.hydrion.module.table.service.TableValue;
import io.hydrion.store.type.ValueTypes;
import java.util.List;

/** The types of object values. A new type needs only its line here. */
public final class ObjectTypes {
  public static final ValueTypes ALL =
      new ValueTypes(
          List.of(
              TableValue.TYPE,
              JsonValue.TYPE,
              BloomValue.TYPE,
              CuckooValue.TYPE,
              CountMinValue.TYPE,
              TopKValue.TYPE,
              TDigestValue.TYPE));

  private ObjectTypes() {}
}
