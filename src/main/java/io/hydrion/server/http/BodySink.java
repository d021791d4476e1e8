package io.hydrion.server.http;

import io.netty.buffer.ByteBuf;

/**
 * Takes the body of a request. Vert.x copies each chunk that it sees, so the decoders offer them
 * here first. Belongs to the event loop of its connection.
 */
public interface BodySink {
  /**
   * Copies a chunk, unless Vert.x has yet to deliver an earlier one.
   *
   * @param offset where it begins in the body
   * @return whether it has been taken
   */
  boolean offer(long offset, ByteBuf chunk);

  /** Frees any partly received body, and ignores further chunks. */
  void close();
}
