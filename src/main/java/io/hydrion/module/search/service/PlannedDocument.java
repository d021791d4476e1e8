package io.hydrion.module.search.service;

import io.hydrion.execution.change.PlannedValue;
import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.schema.DocumentContent;
import io.hydrion.module.search.schema.DocumentLimitError;
import io.hydrion.module.search.schema.IndexField;
import io.hydrion.protocol.CommandError;
import io.hydrion.store.Entry;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A document that a client is about to write. It is refused if an index could not take it, since
 * all queries of that index would then have to fail.
 */
final class PlannedDocument {
  /**
   * A smaller document stays within the limits of an ordinary index, so it is not analyzed twice.
   * The indexes of a key share this size, as they share the limits.
   */
  private static final int CHECKED_BYTES_MIN = 64 * 1024;

  /** The same for an index with shapes, whose validation can take quadratic time. */
  private static final int CHECKED_SHAPE_BYTES_MIN = 8 * 1024;

  private final Entry key;
  private final PlannedValue value;
  private final long now;
  private @Nullable Map<ByteBuffer, ByteBuffer> fields;

  private PlannedDocument(Entry key, PlannedValue value, long now) {
    this.key = key;
    this.value = value;
    this.now = now;
  }

  /**
   * Checks a value against the indexes that cover its key.
   *
   * @throws CommandError if the document would exceed the limits of one
   */
  static void check(IndexesByPrefix.Match first, Entry key, PlannedValue value, long now) {
    long size = key.keyLength() + value.bytes();
    long bytes = 0;
    for (IndexesByPrefix.Match match = first; match != null; match = match.outer()) {
      bytes += size;
    }
    if (bytes < CHECKED_SHAPE_BYTES_MIN) {
      return;
    }
    PlannedDocument document = new PlannedDocument(key, value, now);
    for (IndexesByPrefix.Match match = first; match != null; match = match.outer()) {
      if (bytes >= CHECKED_BYTES_MIN || hasShapes(match.live())) {
        document.check(match.live());
      }
    }
  }

  private static boolean hasShapes(LiveIndex live) {
    return live.definition().fields().stream().anyMatch(f -> f.type() == IndexField.Type.GEOSHAPE);
  }

  private void check(LiveIndex live) {
    DocumentContent content = content(live);
    try {
      if (content != null) {
        live.index().checkLimits(key.copyKey(), content);
      }
    } catch (DocumentLimitError e) {
      String reason = String.valueOf(e.getMessage());
      throw new CommandError(
          reason.startsWith("OOM")
              ? reason
              : "ERR The index '%s' cannot take this document: %s"
                  .formatted(Printable.line(live.name()), reason));
    }
  }

  private @Nullable DocumentContent content(LiveIndex live) {
    return switch (value) {
      case PlannedValue.Copy copy -> live.content(copy.partition(), copy.source(), now);
      case PlannedValue.Replacement next ->
          live.content(next.value(), key.exists() ? key.expireAt() : DocumentContent.NEVER);
      case PlannedValue.Fields update -> {
        if (live.definition().options().isJson()) {
          yield null;
        }
        fields = fields != null ? fields : update.values().get();
        yield new UpdatedHash(
            fields, key.exists() ? live.content(update.partition(), key, now) : null);
      }
    };
  }

  /** A hash, if there is one yet, with new values for some fields. */
  private record UpdatedHash(Map<ByteBuffer, ByteBuffer> fields, @Nullable DocumentContent old)
      implements DocumentContent {
    @Override
    public List<SearchValue> values(String path, LongConsumer memory) {
      SearchValue value = load(path, false, memory);
      return value == SearchValue.None.MISSING ? List.of() : List.of(value);
    }

    @Override
    public SearchValue load(String path, boolean showsAll, LongConsumer memory) {
      ByteBuffer value = fields.get(ByteBuffer.wrap(Bytes.of(path)));
      if (value == null) {
        return old == null ? SearchValue.None.MISSING : old.load(path, showsAll, memory);
      }
      return HashContent.copy(value, 0, value.limit(), memory);
    }

    @Override
    public List<SearchValue> loadAll(boolean showsAll, LongConsumer memory) {
      throw new UnsupportedOperationException("an index reads only single fields");
    }

    @Override
    public long expiresAt() {
      return old == null ? NEVER : old.expiresAt();
    }
  }
}
