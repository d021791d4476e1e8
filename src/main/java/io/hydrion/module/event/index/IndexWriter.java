package io.hydrion.module.event.index;

import io.hydrion.module.event.index.IndexPart.IdCursor;
import io.hydrion.module.event.index.IndexPart.StreamCursor;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Writes an {@link IndexFile} from consecutive parts. Not thread-safe. */
final class IndexWriter {
  private final List<? extends IndexPart> parts;
  private final Digest seed;
  private final PageWriter out;
  private final BloomFilter filter;
  private final long first;

  private IndexWriter(
      List<? extends IndexPart> parts, Digest seed, PageWriter out, BloomFilter filter) {
    this.parts = parts;
    this.seed = seed;
    this.out = out;
    this.filter = filter;
    first = parts.getFirst().first();
  }

  /** Writes and syncs the file; the caller is responsible for its name. */
  static void write(List<? extends IndexPart> parts, Digest seed, Disk disk, Path path)
      throws IOException {
    long hashes = 0;
    for (IndexPart part : parts) {
      for (StreamCursor streams = part.streams(); streams.next(); ) {
        hashes += 1 + streams.count();
      }
    }
    disk.delete(path);
    try (PageWriter out = new PageWriter(disk.create(path))) {
      new IndexWriter(parts, seed, out, BloomFilter.forHashes(hashes)).write();
    } catch (IOException e) {
      disk.delete(path); // delete the incomplete index file, which may have filled the disk
      throw e;
    }
  }

  private void write() throws IOException {
    FencePointers streamFences = streams();
    long ids = out.address();
    FencePointers idFences = ids();
    long idsEnd = out.address();
    out.putInt(parts.stream().anyMatch(IndexPart::hasTombstones) ? 1 : 0);
    streamFences.write(out);
    idFences.write(out);
    out.putInt(filter.words.length);
    for (long word : filter.words) {
      out.putLong(word);
    }
    new IndexFile.Footer(first, parts.getLast().end(), seed, ids, idsEnd).write(out);
    out.finish();
  }

  private FencePointers streams() throws IOException {
    FencePointers fences = new FencePointers();
    List<StreamCursor> cursors = new ArrayList<>();
    for (IndexPart part : parts) {
      StreamCursor cursor = part.streams();
      if (cursor.next()) {
        cursors.add(cursor);
      }
    }
    List<StreamCursor> same = new ArrayList<>();
    while (!cursors.isEmpty()) {
      Digest least = leastStream(cursors, same);
      int count = 0;
      for (StreamCursor cursor : same) {
        count += cursor.count();
      }
      fences.entry(least.high(), out.address());
      filter.add(least.high());
      out.putLong(least.high());
      out.putLong(least.low());
      out.putLong((count == 0 ? same.getLast() : same.getFirst()).firstVersion());
      out.putInt(count);
      for (StreamCursor cursor : same) {
        for (int i = cursor.count(); i > 0; i--) {
          out.putInt((int) (cursor.nextPosition() - first));
        }
        if (!cursor.next()) {
          cursors.remove(cursor);
        }
      }
    }
    return fences;
  }

  /**
   * Finds the smallest current stream among the cursors, and collects the cursors on it, in order.
   */
  private static Digest leastStream(List<StreamCursor> cursors, List<StreamCursor> same) {
    same.clear();
    Digest least = cursors.getFirst().stream();
    for (StreamCursor cursor : cursors) {
      int order = cursor.stream().compareTo(least);
      if (order < 0) {
        same.clear();
        least = cursor.stream();
      }
      if (order <= 0) {
        same.add(cursor);
      }
    }
    return least;
  }

  private FencePointers ids() throws IOException {
    FencePointers fences = new FencePointers();
    List<IdCursor> cursors = new ArrayList<>();
    for (IndexPart part : parts) {
      IdCursor cursor = part.ids();
      if (cursor.next()) {
        cursors.add(cursor);
      }
    }
    while (!cursors.isEmpty()) {
      @Nullable IdCursor least = null;
      for (IdCursor cursor : cursors) {
        least = least == null || cursor.hash() < least.hash() ? cursor : least;
      }
      assert least != null;
      fences.entry(least.hash(), out.address());
      filter.add(least.hash());
      out.putLong(least.hash());
      out.putInt((int) (least.position() - first));
      if (!least.next()) {
        cursors.remove(least);
      }
    }
    return fences;
  }
}
