package io.hydrion.module.vectorset.command;

import static io.hydrion.module.vectorset.command.VectorArguments.INVALID_VECTOR;
import static io.hydrion.module.vectorset.command.VectorArguments.require;

import io.hydrion.execution.Request;
import io.hydrion.module.vectorset.Quantization;
import io.hydrion.module.vectorset.VectorElement;
import io.hydrion.module.vectorset.VectorProjection;
import io.hydrion.module.vectorset.VectorSetShape;
import io.hydrion.module.vectorset.VectorSetValue;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;

/** One call of VADD. */
final class VectorAddition {
  private static final int EF_MAX = 1_000_000;

  private final Request request;
  private final float[] vector;

  /** The number of dimensions requested with REDUCE, or 0 for no projection. */
  private final int reduced;

  /** The argument indexes of the element's name and of its attribute (0 if absent). */
  private final int name;

  private int attribute;
  private Quantization quantization = Quantization.Q8;
  private int m = VectorSetShape.M_DEFAULT;
  private int ef = 200;

  VectorAddition(Request request) {
    this.request = request;
    VectorArguments arguments = new VectorArguments(request);
    long wanted =
        arguments.option("reduce") ? arguments.integer(1, Long.MAX_VALUE, INVALID_VECTOR) : 0;
    VectorArguments.requireFewDimensions(wanted);
    reduced = (int) wanted;
    vector = arguments.vector();
    VectorArguments.requireArity(request, arguments.hasNext());
    name = arguments.next();
    while (arguments.hasNext()) {
      if (arguments.option("ef")) {
        ef = (int) arguments.integer(1, EF_MAX, "ERR invalid EF");
      } else if (arguments.option("m")) {
        m = (int) arguments.integer(4, VectorSetShape.M_MAX, "ERR invalid M");
      } else if (arguments.option("setattr")) {
        attribute = arguments.next();
      } else if (arguments.flag("noquant")) {
        quantization = Quantization.NOQUANT;
      } else if (arguments.flag("bin")) {
        quantization = Quantization.BIN;
      } else if (arguments.flag("q8")) {
        quantization = Quantization.Q8;
      } else { // CAS is ignored: in Redis it only selects the executing thread
        require(arguments.flag("cas"), "ERR invalid option after element");
      }
    }
  }

  void run(RespWriter out) {
    Entry entry = request.writeKey(1);
    VectorSetValue existing = request.db().object(entry, VectorSetValue.class);
    VectorSetValue set = existing != null ? existing : new VectorSetValue(newShape());
    VectorSetShape shape = set.shape();
    require(
        shape.quantization() == quantization,
        "ERR asked quantization mismatch with existing vector set");
    require(shape.m() == m, "ERR asked M value mismatch with existing vector set");
    VectorProjection projection = shape.projection();
    int dimensions = projection == null ? vector.length : reduced;
    VectorArguments.requireDimensions(shape, vector.length, dimensions == shape.dimensions());
    require(
        projection != null || reduced == 0,
        "ERR cannot add projection to existing set without projection");
    request.memory().expectSteps(projection == null ? 0 : projection.steps());
    float[] stored = projection == null ? vector : VectorArguments.project(projection, vector);
    VectorSetCommands.requireMemory(request, set, existing == null ? set.bytes() : 0);
    byte[] newName = request.copy(name);
    VectorElement old = set.get(newName);
    request.memory().expectSteps(set.stepsToPut(ef) + (old == null ? 0 : set.stepsToRemove()));
    VectorElement element =
        new VectorElement(
            newName, old == null ? null : old.attribute(), quantization.encode(stored));
    set.put(attribute == 0 ? element : element.withAttribute(request.copy(attribute)), ef);
    if (existing == null) {
      request.db().setObject(entry, set, Partition.NEVER);
    } else {
      request.db().signals().changedObject(entry);
    }
    out.bool(old == null);
  }

  private VectorSetShape newShape() {
    if (reduced == 0) {
      return new VectorSetShape(quantization, vector.length, m, null);
    }
    require(
        (long) reduced * vector.length <= VectorProjection.ENTRIES_MAX,
        "ERR REDUCE times the vector's dimensions may be at most " + VectorProjection.ENTRIES_MAX);
    return new VectorSetShape(
        quantization, reduced, m, VectorProjection.of(vector.length, reduced));
  }
}
