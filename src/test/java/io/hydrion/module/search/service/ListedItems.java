package io.hydrion.module.search.service;

import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/**
 * Fake RDB input for a module, built from integers, doubles and strings. Nested lists are
 * flattened.
 */
record ListedItems(String moduleName, int version, Deque<Object> items) implements ModuleInput {
  static ListedItems of(String moduleName, int version, Object... items) {
    ListedItems in = new ListedItems(moduleName, version, new ArrayDeque<>());
    in.add(List.of(items));
    return in;
  }

  private void add(Object item) {
    if (item instanceof List<?> list) {
      list.forEach(this::add);
    } else {
      items.add(item);
    }
  }

  private <T> T next(Class<T> kind) throws IOException {
    if (!kind.isInstance(items.peek())) {
      throw new IOException("expected " + kind + " at " + items);
    }
    return kind.cast(items.remove());
  }

  @Override
  public long unsigned() throws IOException {
    return next(Integer.class);
  }

  @Override
  public double real() throws IOException {
    return next(Double.class);
  }

  @Override
  public ByteBuffer string() throws IOException {
    return ByteBuffer.wrap(Bytes.of(next(String.class)));
  }

  @Override
  public void string(Destination to) throws IOException {
    byte[] bytes = string().array();
    to.open(bytes.length).write(bytes);
  }

  @Override
  public boolean isAtEnd() {
    return items.isEmpty();
  }

  @Override
  public InputStream chunks() {
    throw new UnsupportedOperationException();
  }

  @Override
  public void transferTo(ModuleOutput out) {
    throw new UnsupportedOperationException();
  }
}
