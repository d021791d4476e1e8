package io.hydrion.persistence.log;

import io.hydrion.util.io.Disk;
import java.io.IOException;

/** Receives the content of a log in order when it is loaded. */
public interface LogSink {
  /**
   * The base snapshot in RDB format; comes first, if there is one.
   *
   * @param in starts with the snapshot; commands may follow
   * @param name the file, for messages
   * @return the length of the snapshot in bytes
   * @throws LogDamageException when it is damaged
   */
  long snapshot(Disk.Input in, String name) throws IOException;

  /** The name of the file that contains the next records. */
  default void file(String name) throws IOException {}

  /**
   * A record: commands that take effect together, in RESP, without MULTI and EXEC. The array is
   * valid only during the call.
   */
  void record(byte[] a, int off, int len) throws IOException;

  /** How many bytes of all files have been read; called every few MiB. */
  default void progress(long read, long total) {}

  /** A message for the server's log, such as which file is read or what was cut off. */
  default void logMessage(String text) {}
}
