package io.hydrion.module.search.index;

import static java.util.Objects.requireNonNull;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.Heap;
import io.hydrion.module.search.schema.DocumentAnalysis;
import io.hydrion.module.search.schema.DocumentContent;
import io.hydrion.module.search.schema.DocumentLimitError;
import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.module.search.schema.IndexField;
import io.hydrion.module.vectorset.VectorIndex;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.Bytes;
import io.hydrion.util.algorithm.MurmurHash2;
import io.hydrion.util.text.Printable;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.LongConsumer;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * The data of one search index. Thread-safe, provided that the updates of each key are serialized.
 *
 * <p>A write is visible to every later snapshot. Writes perform small segment merges themselves,
 * and leave the remaining maintenance to the callers of {@link #merge} and {@link #link}. When that
 * maintenance falls behind, writers help with it.
 */
public final class SearchIndex {
  /**
   * The maximum documents and bytes in the write buffer. It is kept small because a query may have
   * to seal it into a segment.
   */
  private static final int BUFFERED_MAX = 128;

  private static final int BUFFERED_BYTES_MAX = 256 * 1024;

  /**
   * The maximum size in bytes of a merge that runs inline after the write buffer is sealed into a
   * segment. Such merges take under a millisecond.
   */
  private static final long QUICK_MERGE_BYTES = 48 * 1024;

  /**
   * The larger size limit for inline merges, which applies once the write buffer has been sealed
   * more than {@link #UNATTENDED_SEALS_MAX} times without a background {@link #merge}.
   */
  private static final long ASSISTED_MERGE_BYTES = 1 << 20;

  private static final int UNATTENDED_SEALS_MAX = 256;

  /**
   * How far the backlog of vectors not yet linked into the HNSW graphs may grow before writers help
   * to link them.
   */
  private static final int BACKLOG_MAX = 1024;

  /**
   * Indexing statistics.
   *
   * @param added the number of documents indexed, including updates
   * @param failures the number of times a document was rejected because of its values
   */
  public record History(long added, long failures, String lastError, String lastKey) {}

  /** An index definition, together with the vector index of each vector field. */
  private record Schema(IndexDefinition definition, Map<Integer, VectorIndex> vectors) {}

  /**
   * The location of a key's document in the index. A null segment means that it is in the write
   * buffer.
   */
  private record Location(@Nullable IndexSegment segment, int document, long fingerprint) {}

  private final LongConsumer memory;
  private final ToIntFunction<byte[]> indexesOfKey;
  private volatile Schema schema;
  private volatile boolean isClosed;
  private volatile int backlogAllowed = Integer.MAX_VALUE;

  /** The segments of the latest snapshot, or null if the index has changed since. */
  private volatile @Nullable List<SegmentView> latest;

  @GuardedBy("this")
  private long linkSteps;

  @GuardedBy("this")
  private final Map<Long, DocumentAnalysis> buffer = new LinkedHashMap<>();

  @GuardedBy("this")
  private final List<IndexSegment> segments = new CopyOnWriteArrayList<>();

  @GuardedBy("this")
  private long bufferedBytes;

  @GuardedBy("this")
  private long segmentBytes;

  @GuardedBy("this")
  private long definitionBytes;

  @GuardedBy("this")
  private long chargedBytes;

  @GuardedBy("this")
  private int unattendedSeals;

  @GuardedBy("this")
  private long added;

  @GuardedBy("this")
  private History failures = new History(0, 0, "", "");

  /** The error for each valid document that exceeds a limit, by its label. */
  private final Map<Long, String> missing = new ConcurrentHashMap<>();

  /**
   * Creates an empty index.
   *
   * @param memory receives each change in the index's size, in bytes
   * @param indexesOfKey counts the indexes that cover a key, including this one
   */
  public SearchIndex(
      IndexDefinition definition, LongConsumer memory, ToIntFunction<byte[]> indexesOfKey) {
    this.indexesOfKey = indexesOfKey;
    this.memory = memory;
    schema = new Schema(definition, vectors(definition, Map.of()));
    synchronized (this) {
      definitionBytes = definition.parsedBytes();
      charge();
    }
  }

  private static Map<Integer, VectorIndex> vectors(
      IndexDefinition definition, Map<Integer, VectorIndex> present) {
    Map<Integer, VectorIndex> vectors = new HashMap<>(present);
    for (IndexField field : definition.fields()) {
      IndexField.VectorOptions options = field.vector();
      if (options != null) {
        vectors.computeIfAbsent(
            field.number(),
            number ->
                options.hasGraph()
                    ? VectorIndex.hnsw(options.space(), options.m(), options.efConstruction())
                    : VectorIndex.flat(options.space()));
      }
    }
    return Map.copyOf(vectors);
  }

  /**
   * Switches to an index definition with additional fields. It applies only to documents written
   * afterwards.
   */
  public synchronized void extend(IndexDefinition definition) {
    schema = new Schema(definition, vectors(definition, schema.vectors));
    latest = null;
    definitionBytes = isClosed ? 0 : definition.parsedBytes();
    charge();
  }

  // ---- writes

  /**
   * Updates the index to reflect a key's current content. A document with a value that is invalid
   * for its field is not indexed.
   *
   * @param content null if the key is gone, or has another type
   * @throws NoMemoryException if the heap is full; the index is then out of date
   */
  public void update(byte[] key, @Nullable DocumentContent content) {
    Schema current = schema;
    long label = DocumentAnalysis.labelOf(key);
    Location before = locate(label);
    DocumentAnalysis document = null;
    String gap = null;
    try {
      if (content != null) {
        document =
            DocumentAnalysis.read(
                current.definition, key, content, () -> indexesOfKey.applyAsInt(key));
      }
      if (document != null) {
        if (before != null && before.fingerprint == document.fingerprint()) {
          return;
        }
        document.analyze();
      }
    } catch (CommandError e) {
      String name = Bytes.string(key, 0, Math.min(key.length, 1024));
      countFailure(name, e.getMessage());
      document = null;
      if (e instanceof DocumentLimitError) {
        gap =
            "ERR The index lacks the document '%s': %s. Shorten or delete it, or exclude it with FILTER"
                .formatted(Printable.line(name), e.getMessage());
        missing.put(label, gap);
      }
    }
    boolean isUnindexed = document == null && before == null;
    boolean hasSealed = !isUnindexed && replace(label, before, document, current);
    if (gap == null && !missing.isEmpty()) {
      missing.remove(label);
    }
    if (isUnindexed) {
      return;
    } else if (hasSealed) {
      mergeQuickly();
    }
    for (int i = 0; i < 2 * current.vectors.size() && backlog() > backlogAllowed; i++) {
      link();
    }
  }

  /**
   * Checks that {@link #update} could index a content. A document that the index lacks already may
   * be changed freely, so that it can be shortened in steps.
   *
   * @throws DocumentLimitError if it is too large or too costly
   */
  public void checkLimits(byte[] key, DocumentContent content) {
    long label = DocumentAnalysis.labelOf(key);
    if (missing.containsKey(label)) {
      return;
    }
    try {
      DocumentAnalysis document =
          DocumentAnalysis.read(
              schema.definition, key, content, () -> indexesOfKey.applyAsInt(key));
      Location before = locate(label);
      if (document != null && (before == null || before.fingerprint != document.fingerprint())) {
        document.analyze();
      }
    } catch (CommandError e) {
      // As in Redis, a document that does not fit the schema is stored, and counts as a failure.
      if (e instanceof DocumentLimitError) {
        throw e;
      }
    }
  }

  /** Fails a query while a valid document is too large or too costly to be in the index. */
  public void requireComplete() {
    String error = missing.isEmpty() ? null : missing.values().stream().findAny().orElse(null);
    if (error != null) {
      throw new CommandError(error);
    }
  }

  private synchronized void countFailure(String name, String error) {
    failures = new History(0, failures.failures + 1, error, name);
  }

  /**
   * Replaces or removes a key's indexed document. Returns whether the write buffer was sealed into
   * a segment as a result.
   */
  private boolean replace(
      long label,
      @Nullable Location before,
      @Nullable DocumentAnalysis document,
      Schema analyzedBy) {
    List<Runnable> vectorChanges = new ArrayList<>();
    if (document != null) {
      List<List<byte[]>> byField = document.takeVectors();
      analyzedBy.vectors.forEach(
          (field, vectors) -> {
            List<byte[]> own = byField.get(field);
            long[] identities = own.stream().mapToLong(v -> identity(document, v)).toArray();
            vectorChanges.add(() -> vectors.replace(label, identities, own));
          });
    }
    // The vectors change under the same monitor as the segments, so a snapshot has both or neither.
    synchronized (this) {
      if (isClosed) {
        return false;
      } else if (before != null) {
        remove(label, before);
      }
      if (document == null) {
        schema.vectors.values().forEach(vectors -> vectors.remove(label));
      } else {
        vectorChanges.forEach(Runnable::run);
        buffer.put(label, document);
        bufferedBytes += document.bytes();
        added++;
        latest = null;
      }
      boolean isFull = buffer.size() >= BUFFERED_MAX || bufferedBytes >= BUFFERED_BYTES_MAX;
      if (isFull) {
        seal();
      }
      charge();
      return isFull;
    }
  }

  /**
   * Returns the hash that identifies a document's vector in a saved HNSW graph. It must be the same
   * in every process.
   */
  private static long identity(DocumentAnalysis document, byte[] vector) {
    long seed = MurmurHash2.hash64(ByteBuffer.wrap(document.key()), 0, document.key().length, 0);
    return MurmurHash2.hash64(ByteBuffer.wrap(vector), 0, vector.length, seed);
  }

  @GuardedBy("this")
  private void remove(long label, Location before) {
    DocumentAnalysis old = buffer.remove(label);
    if (old != null) {
      bufferedBytes -= old.bytes();
      return;
    }
    // Look the document up again if it has since moved out of the write buffer, or its segment was
    // merged.
    Location now = before.segment == null || before.segment.isRetired() ? locate(label) : before;
    IndexSegment segment = requireNonNull(requireNonNull(now).segment);
    segmentBytes -= chargeOf(segment);
    segment.delete(now.document);
    latest = null;
    if (segment.liveCount() == 0 && !segment.isMerging) {
      segments.remove(segment);
      segment.retire();
    } else {
      segmentBytes += chargeOf(segment);
    }
  }

  @GuardedBy("this")
  private void seal() {
    segments.add(SegmentBuilder.seal(List.copyOf(buffer.values()), schema.definition));
    buffer.clear();
    bufferedBytes = 0;
    segmentBytes += chargeOf(segments.getLast());
    unattendedSeals++;
  }

  /**
   * Reports the change in the index's size to memory accounting. Memory that a pending merge will
   * free already counts as free, because eviction would otherwise continue until that merge
   * finishes.
   */
  @GuardedBy("this")
  private void charge() {
    long bytes = definitionBytes + bufferedBytes + segmentBytes + vectorBytes();
    memory.accept(bytes - chargedBytes);
    chargedBytes = bytes;
  }

  private static long chargeOf(IndexSegment segment) {
    return SegmentMerge.Policy.BUSY.isWasteful(segment)
        ? segment.liveBytes()
        : segment.size().total();
  }

  /** Gives all memory back, and ignores later writes. Running queries keep their snapshots. */
  public synchronized void close() {
    isClosed = true;
    definitionBytes = 0;
    segments.forEach(IndexSegment::retire);
    segments.clear();
    segmentBytes = 0;
    buffer.clear();
    bufferedBytes = 0;
    latest = null;
    schema = new Schema(schema.definition, Map.of());
    charge();
  }

  public boolean isClosed() {
    return isClosed;
  }

  // ---- reads

  /**
   * Returns a point-in-time snapshot of the index that includes all completed writes.
   *
   * @param hasVectors whether it includes the vectors, in which case the caller must close it.
   *     Until then, writes keep a copy of each graph node that they change.
   */
  public IndexSnapshot snapshot(boolean hasVectors) {
    List<SegmentView> sealed = latest;
    if (sealed != null && !hasVectors) {
      return new IndexSnapshot(sealed, Map.of());
    }
    IndexSnapshot snapshot;
    boolean seals;
    synchronized (this) {
      seals = !buffer.isEmpty();
      if (seals) {
        seal();
        charge();
      }
      sealed = latest;
      if (sealed == null) {
        sealed = segments.stream().map(IndexSegment::view).toList();
        latest = sealed;
      }
      Map<Integer, VectorIndex.View> views = new HashMap<>();
      if (hasVectors) {
        schema.vectors.forEach((field, vectors) -> views.put(field, vectors.view()));
      }
      snapshot = new IndexSnapshot(sealed, views);
    }
    try {
      if (seals) {
        mergeQuickly();
      }
    } catch (RuntimeException | OutOfMemoryError e) {
      snapshot.close();
      throw e;
    }
    return snapshot;
  }

  /**
   * Returns an index snapshot that contains only the current document of one key. The caller must
   * prevent concurrent changes to the key. The snapshot shares nothing with the index, so it need
   * not be closed.
   */
  public IndexSnapshot snapshotOf(byte[] key, DocumentContent content) {
    Schema current = schema;
    List<SegmentView> one = List.of();
    Map<Integer, VectorIndex.View> views = new HashMap<>();
    DocumentAnalysis document =
        contains(key) ? DocumentAnalysis.read(current.definition, key, content, () -> 1) : null;
    if (document != null) {
      document.analyze();
      one = List.of(SegmentBuilder.seal(List.of(document), current.definition).view());
      List<List<byte[]>> byField = document.takeVectors();
      for (IndexField field : current.definition.fields()) {
        IndexField.VectorOptions options = field.vector();
        if (options != null) {
          VectorIndex own = VectorIndex.flat(options.space());
          byField.get(field.number()).forEach(vector -> own.add(document.label(), 0, vector));
          views.put(field.number(), own.view());
        }
      }
    }
    return new IndexSnapshot(one, views);
  }

  /**
   * Returns whether a document found in a snapshot is still up to date. The caller must prevent
   * concurrent changes to its key.
   */
  public boolean isCurrent(IndexSegment segment, int document) {
    DocumentTable documents = segment.documents();
    if (!segment.isRetired() && !segment.isDeleted(document)) {
      return true;
    }
    Location now = locate(documents.label(document));
    return now != null && now.fingerprint == documents.fingerprint(document);
  }

  private boolean contains(byte[] key) {
    return locate(DocumentAnalysis.labelOf(key)) != null;
  }

  /**
   * Finds a key's live document. The segments are searched without the lock, because only the
   * caller can delete this key's document.
   */
  private @Nullable Location locate(long label) {
    Iterator<IndexSegment> sealed;
    synchronized (this) {
      DocumentAnalysis buffered = buffer.get(label);
      if (buffered != null) {
        return new Location(null, -1, buffered.fingerprint());
      }
      sealed = segments.iterator();
    }
    while (sealed.hasNext()) {
      IndexSegment segment = sealed.next();
      int document = segment.documents().find(label);
      if (document >= 0 && !segment.isDeleted(document)) {
        return new Location(segment, document, segment.documents().fingerprint(document));
      }
    }
    return null;
  }

  public synchronized History history() {
    return new History(added, failures.failures, failures.lastError, failures.lastKey);
  }

  /**
   * Returns the index's heap usage, including deleted documents that merges have not yet removed.
   */
  public synchronized IndexSize size() {
    IndexSize sum = new IndexSize(bufferedBytes, 0, 0, 0, vectorBytes());
    for (IndexSegment segment : segments) {
      sum = sum.plus(segment.size());
    }
    return sum;
  }

  private long vectorBytes() {
    long bytes = 0;
    for (VectorIndex vectors : schema.vectors.values()) {
      bytes += vectors.bytes();
    }
    return bytes;
  }

  /** Returns the vector indexes, keyed by field number. */
  public Map<Integer, VectorIndex> vectors() {
    return schema.vectors;
  }

  // ---- maintenance

  private void mergeQuickly() {
    boolean assists;
    synchronized (this) {
      assists = unattendedSeals > UNATTENDED_SEALS_MAX;
    }
    merge(assists ? ASSISTED_MERGE_BYTES : QUICK_MERGE_BYTES, SegmentMerge.Policy.BUSY);
  }

  /**
   * Performs one segment merge, which may take a second and needs as much memory as the merged
   * segment.
   *
   * @param isIdle whether to merge even for a small gain
   * @return false if no merge is due, or the heap is too full for it
   */
  public boolean merge(boolean isIdle) {
    synchronized (this) {
      unattendedSeals = 0;
      charge(); // the vector graphs may have changed size
    }
    return merge(Long.MAX_VALUE, isIdle ? SegmentMerge.Policy.IDLE : SegmentMerge.Policy.BUSY);
  }

  private boolean merge(long bytesMax, SegmentMerge.Policy policy) {
    SegmentMerge merge;
    synchronized (this) {
      merge = SegmentMerge.choose(segments, bytesMax, policy);
      while (merge != null && merge.bytes() > Heap.UNCHECKED_MAX && !Heap.fits(2 * merge.bytes())) {
        merge = SegmentMerge.choose(segments, merge.bytes() / 2, policy);
      }
      if (merge == null) {
        return false;
      }
      merge.sources().forEach(source -> source.isMerging = true);
    }
    IndexSegment result = null;
    try {
      result = merge.run();
    } finally {
      finish(merge, result);
    }
    return true;
  }

  private synchronized void finish(SegmentMerge merge, @Nullable IndexSegment result) {
    List<IndexSegment> sources = merge.sources();
    sources.forEach(source -> source.isMerging = false);
    if (result != null && !isClosed) {
      merge.catchUp(result);
      int first = segments.indexOf(sources.getFirst());
      segments.subList(first, first + sources.size()).clear();
      sources.forEach(IndexSegment::retire);
      if (result.liveCount() > 0) {
        segments.add(first, result);
      }
      segmentBytes = segments.stream().mapToLong(SearchIndex::chargeOf).sum();
      latest = null;
      charge();
    }
  }

  /** Returns the number of vectors that {@link #link} has yet to process in the HNSW graphs. */
  public int backlog() {
    int backlog = 0;
    for (VectorIndex vectors : schema.vectors.values()) {
      backlog += vectors.backlog();
    }
    return backlog;
  }

  /**
   * Makes writers help with linking vectors into the HNSW graphs once the backlog grows well beyond
   * the smallest size seen by this method.
   */
  public void limitBacklog() {
    backlogAllowed = Math.min(backlogAllowed, backlog() + BACKLOG_MAX);
  }

  /**
   * Removes the limit on the backlog of unlinked vectors, for use while a scan indexes all keys.
   */
  public void allowBacklog() {
    backlogAllowed = Integer.MAX_VALUE;
  }

  /**
   * Links or frees one pending vector in each HNSW graph. Returns false if there was nothing to do.
   */
  public boolean link() {
    boolean hasWorked = false;
    for (VectorIndex vectors : schema.vectors.values()) {
      hasWorked |= vectors.step();
    }
    synchronized (this) {
      linkSteps += hasWorked ? 1 : 0;
      charge();
    }
    return hasWorked;
  }

  /** Returns the number of {@link #link} calls that have changed an HNSW graph. */
  public synchronized long linkSteps() {
    return linkSteps;
  }
}
