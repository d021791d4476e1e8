package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import java.io.IOException;
import java.io.OutputStream;

/** Keeps the content of a stream, so that it can be read more than once. */
public interface Spool {
  /** Writes the content. */
  interface Content {
    void writeTo(OutputStream out) throws IOException;
  }

  /**
   * Returns the bytes that have been written.
   *
   * @throws IOException only if the content has thrown it
   */
  ByteSource keep(Content content) throws IOException;

  /** Returns a spool for up to 2 GiB, which stay reserved. */
  static Spool inMemory(Budget memory) {
    return content -> {
      Codec.Output out = new Codec.Output(Long.MAX_VALUE, memory, memory::check);
      content.writeTo(out);
      byte[] bytes = out.toBytes();
      memory.release(bytes.length); // the output has reserved a second copy
      return ByteSource.of(bytes);
    };
  }
}
