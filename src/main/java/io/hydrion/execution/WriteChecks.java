package io.hydrion.execution;

import io.hydrion.execution.change.KeyListener;
import io.hydrion.execution.change.PlannedValue;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.object.ObjectValue;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;

/** Lets the {@link KeyListener}s refuse a value before a command writes it. */
public final class WriteChecks {
  /** The heap that a field takes in a map of buffers, in bytes. */
  private static final int FIELD_BYTES = 192;

  private WriteChecks() {}

  /** Checks the fields and values that alternate from an argument to the command's end. */
  public static void ofFields(Request request, Entry key, int first) {
    if (applies(request)) {
      Partition partition = request.db().partition(key);
      long bytes = request.byteCount() + (key.exists() ? partition.valueMemory(key) : 0);
      check(request, key, new PlannedValue.Fields(partition, bytes, () -> fields(request, first)));
    }
  }

  /** Checks a module's value. */
  public static void ofObject(Request request, Entry key, ObjectValue value) {
    if (applies(request)) {
      check(request, key, new PlannedValue.Replacement(value));
    }
  }

  static void ofCopy(Request request, Entry key, Partition partition, Entry source) {
    if (applies(request)) {
      check(request, key, new PlannedValue.Copy(partition, source));
    }
  }

  private static boolean applies(Request request) {
    return request.worker().context().keyListeners().isActive() && !request.isCopying();
  }

  private static void check(Request request, Entry key, PlannedValue value) {
    request.worker().context().keyListeners().checkWrite(request.db().index(), key, value);
  }

  private static Map<ByteBuffer, ByteBuffer> fields(Request request, int first) {
    request.budget().reserve((long) FIELD_BYTES * ((request.argc() - first) / 2));
    Map<ByteBuffer, ByteBuffer> fields = new HashMap<>();
    for (int i = first; i < request.argc(); i += 2) {
      fields.put(argument(request, i), argument(request, i + 1));
    }
    return fields;
  }

  private static ByteBuffer argument(Request request, int i) {
    return request.buffer(i).slice(request.offset(i), request.length(i));
  }
}
