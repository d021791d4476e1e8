package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.Crc64;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.util.io.Disk;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;

/**
 * Streams the module values of an RDB file as payloads for RESTORE. A payload's length comes first,
 * so the file's reader skips the value, and its bytes are copied from a second input that follows
 * behind. Not thread-safe.
 */
final class ModulePayloads {
  private static final int BUFFER = 64 * 1024;

  /** The length of the RDB version and the checksum that end a payload. */
  private static final int FOOT = Short.BYTES + Long.BYTES;

  private final RdbFileReader reader;
  private final Disk.Input file;
  private final RdbOutput framing = new RdbOutput(false);
  private final byte[] buffer = new byte[BUFFER];

  /** The offsets in the file of the first byte in the buffer, and of the one after the last. */
  private long bufferFrom;

  private long bufferEnd;
  private long sum;

  /**
   * @param file the file that the reader reads, opened once more
   */
  ModulePayloads(RdbFileReader reader, Disk.Input file) {
    this.reader = reader;
    this.file = file;
  }

  /** Writes the value at which the reader has just arrived as a command's argument. */
  void write(ModuleInput value, CommandFileWriter out) {
    long at = reader.offset();
    RdbModules.skipRest(value);
    long end = reader.offset();
    framing.clear();
    framing.u8(RdbType.MODULE_2);
    framing.length(RdbModules.id(value.moduleName(), value.version()));
    out.beginArgument(framing.size() + end - at + FOOT);
    sum = 0;
    copy(framing.array(), 0, framing.size(), out);
    while (at < end) {
      fetch(at);
      int length = (int) (Math.min(end, bufferEnd) - at);
      copy(buffer, (int) (at - bufferFrom), length, out);
      at += length;
    }
    framing.clear();
    framing.int16(RdbWriter.VERSION);
    framing.int64(Crc64.update(sum, framing.array(), 0, framing.size()));
    out.raw(framing.array(), 0, framing.size()).lineEnd();
  }

  private void copy(byte[] a, int off, int len, CommandFileWriter out) {
    sum = Crc64.update(sum, a, off, len);
    out.raw(a, off, len);
  }

  /** Reads on until the buffer has the byte at an offset. */
  private void fetch(long offset) {
    try {
      while (bufferEnd <= offset) {
        int length = file.read(buffer, 0, BUFFER);
        if (length < 0) {
          throw new EOFException("the snapshot has become shorter");
        }
        bufferFrom = bufferEnd;
        bufferEnd += length;
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
