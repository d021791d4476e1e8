package io.hydrion.protocol;

import io.hydrion.memory.Span;
import java.nio.ByteBuffer;

/**
 * An argument that has been received into a span of its own, which the store can adopt instead of
 * copying it. It is valid until its command has run.
 *
 * @param span has room for the head of a record before the argument
 * @param offset where the argument begins in the span's buffer
 * @param bytes a view of the argument alone
 */
public record LargeArgument(Span span, int offset, ByteBuffer bytes) {}
