package io.hydrion.cli.backup;

import io.hydrion.protocol.CommandBatch;
import io.hydrion.protocol.RespDecoder;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.util.Arrays;

/** An output that parses the RESP bytes written to it into commands. Not thread-safe. */
final class CommandSplitter implements Disk.Pipe {
  private static final int KEPT_MAX = 1 << 20;
  private static final int BUFFER_MAX = Integer.MAX_VALUE - 64;

  private final CommandRouter.Handler<byte[][]> handler;
  private final RespDecoder decoder = new RespDecoder();
  private final CommandBatch batch = new CommandBatch();

  /** The bytes received so far of the next, still incomplete command. */
  private byte[] buffer = Bytes.EMPTY;

  private int end;
  private long passed;

  CommandSplitter(CommandRouter.Handler<byte[][]> handler) {
    this.handler = handler;
    decoder.setBulkLengthMax(Integer.MAX_VALUE);
  }

  @Override
  public void write(byte[] a, int off, int len, int kept) throws IOException {
    long needed = (long) end + kept;
    if (needed > BUFFER_MAX) {
      throw new TransferException("a single command has more than 2 GB");
    } else if (needed > buffer.length) {
      buffer = Arrays.copyOf(buffer, (int) Math.min(decoder.bufferLength(0, needed), BUFFER_MAX));
    }
    System.arraycopy(a, off, buffer, end, kept);
    end += kept;
    int at = 0;
    for (int before = -1; at > before && at < end; ) {
      before = at;
      batch.clear();
      at = decoder.decode(buffer, at, end, batch, CommandBatch.COMMANDS_MAX);
      for (int i = 0; i < batch.count(); i++) {
        handler.accept(words(i));
      }
    }
    if (decoder.error() != null) {
      throw new TransferException("the replication stream is invalid: " + decoder.error());
    }
    if (at > 0) {
      passed += at;
      end -= at;
      byte[] rest = buffer.length > KEPT_MAX ? new byte[end] : buffer;
      System.arraycopy(buffer, at, rest, 0, end);
      buffer = rest;
    }
  }

  private byte[][] words(int command) {
    int first = batch.first(command);
    byte[][] words = new byte[batch.argc(command)][];
    Arrays.setAll(
        words, i -> Bytes.copy(buffer, batch.offsets()[first + i], batch.lengths()[first + i]));
    return words;
  }

  /** The total size in bytes of the commands passed to the handler so far. */
  @Override
  public long size() {
    return passed;
  }
}
