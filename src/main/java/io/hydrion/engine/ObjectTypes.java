package io.hydrion.engine;

import io.hydrion.json.service.JsonValue;
import io.hydrion.sketch.BloomValue;
import io.hydrion.sketch.CountMinValue;
import io.hydrion.sketch.CuckooValue;
import io.hydrion.sketch.TDigestValue;
import io.hydrion.sketch.TopKValue;
import io.hydrion.store.type.ValueTypes;
import io.hydrion.table.service.TableValue;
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
