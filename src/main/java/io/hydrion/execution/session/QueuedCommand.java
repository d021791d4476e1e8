package io.hydrion.execution.session;

import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandSpec;
import java.util.function.Supplier;

/**
 * A command with its own copy of the arguments, to be run later.
 *
 * @param flags the bits of {@link io.hydrion.protocol.spec.CommandFlags} that hold for this call
 */
public record QueuedCommand(
    CommandSpec command, int flags, byte[] bytes, int[] offsets, int[] lengths)
    implements Supplier<QueuedCommand> {
  @Override
  public QueuedCommand get() {
    return this;
  }

  /** Returns the queued command's estimated size in bytes. */
  public long memory() {
    int last = offsets.length - 1; // not bytes.length: a pooled array may be longer
    return 64L + offsets[last] + lengths[last] + offsets.length * 8L;
  }

  /** Encodes the command in RESP. */
  public void writeTo(RespWriter out) {
    out.array(offsets.length);
    for (int i = 0; i < offsets.length; i++) {
      out.bulk(bytes, offsets[i], lengths[i]);
    }
  }
}
