package io.hydrion.module.event.store;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.Retention;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.StoredSnapshot;
import io.hydrion.module.event.StreamVersions;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.segment.EventCopies;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.segment.EventRecord.Content;
import io.hydrion.module.event.segment.EventRecord.Kind;
import io.hydrion.module.event.segment.ReadLimitException;
import io.hydrion.module.event.store.Checkpoint.Mark;
import io.hydrion.module.event.store.CheckpointReader.Step;
import io.hydrion.module.event.store.EventReader.Page;
import io.hydrion.module.event.store.ReadMemory.Held;
import io.hydrion.persistence.log.LogDamageException;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.EncryptionException;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Forwards reads and appends to whichever of the {@link StorePeers} owns the stream. Thread-safe.
 */
final class StreamRouter {
  /*
   * A request between stores is an operation code (one byte) and its arguments. A response is a
   * status (one byte) and the result. Events and appends are encoded as event log records. A
   * request for events or a snapshot begins with the maximum response size in bytes.
   */
  private static final byte APPEND = 1;
  private static final byte READ = 2;
  private static final byte READ_ALL = 3;
  private static final byte VERSIONS = 4;
  private static final byte SNAPSHOT = 5;

  /** The operation code that requests the next page of events for a cluster-wide subscription. */
  private static final byte FOLLOW = 6;

  /**
   * The operation code with which a replica or witness requests the next page, including deletions,
   * for a subscription to all events.
   */
  private static final byte TAIL = 7;

  /**
   * The operation code that requests the end position of the primary's event log, where a
   * subscription to new events starts.
   */
  private static final byte END = 8;

  /**
   * The operation code that requests the names of event streams, in the form of {@link #FOLLOW}.
   */
  private static final byte NAMES = 9;

  private static final byte DONE = 0;
  private static final byte REFUSED = 1;
  private static final byte ELSEWHERE = 2;
  private static final byte TOO_LARGE = 3;
  private static final byte DAMAGED = 4;

  private static final int ATTEMPTS_MAX = 250;
  private static final long RETRY_NANOS = 20_000_000;
  private static final int QUESTIONS_MAX = 128;

  private final StorePeers peers;
  private final Appender appender;
  private final EventReader reader;
  private final CheckpointReader checkpoints;
  private final Semaphore questions = new Semaphore(QUESTIONS_MAX);

  /**
   * The latest append being forwarded for each event stream. The appender limits the number of
   * in-flight appends.
   */
  private final Map<Digest, CompletableFuture<AppendResult>> forwarding = new ConcurrentHashMap<>();

  /** The number of stores queried by the most recent cluster-wide read of all events. */
  private volatile int stores = 1;

  StreamRouter(StorePeers peers, Appender appender, EventReader reader) {
    this.peers = peers;
    this.appender = appender;
    this.reader = reader;
    checkpoints = new CheckpointReader(peers, reader);
  }

  // ---- appending

  /**
   * Takes over an append that must not be written locally, forwarding or rejecting it, and returns
   * whether it did. The appender calls this for each request, in order.
   */
  boolean divert(AppendRequest request) {
    if (peers.serves(request.streamName)
        && (request.isForwarded || !forwarding.containsKey(request.stream))) {
      return false;
    }
    if (request.isForwarded) {
      request.future.completeExceptionally(new ElsewhereException());
      return true;
    }
    CompletableFuture<AppendResult> previous = forwarding.put(request.stream, request.future);
    if (previous == null) {
      Thread.startVirtualThread(() -> forward(request));
    } else {
      previous.whenComplete((where, failure) -> Thread.startVirtualThread(() -> forward(request)));
    }
    return true;
  }

  private void forward(AppendRequest request) {
    try {
      List<AppendRequest> parts = request.parts();
      byte[] question =
          EventCopies.newBytes(1 + parts.stream().mapToInt(AppendRequest::size).sum());
      question[0] = APPEND;
      int at = 1;
      for (AppendRequest part : parts) {
        AppendResult expected = new AppendResult(0, part.version, false);
        at = EventRecord.put(question, at, part.kind, expected, 0, part.content, false);
      }
      ByteBuffer answer = ask(request.streamName, question);
      request.future.complete(
          new AppendResult(answer.getLong(), answer.getLong(), answer.get() != 0));
    } catch (IOException e) {
      request.future.completeExceptionally(new AppendException(Reason.FAILED, e));
    } catch (RuntimeException e) {
      request.future.completeExceptionally(e);
    } finally {
      forwarding.remove(request.stream, request.future);
    }
  }

  // ---- reading

  StreamVersions versions(String stream) throws IOException {
    byte[] name = Bytes.utf8(stream);
    if (peers.serves(name)) {
      return reader.versions(stream);
    }
    ByteBuffer answer = ask(name, message(VERSIONS, name.length).put(name).array());
    return new StreamVersions(
        answer.getLong(),
        answer.getLong(),
        answer.getLong(),
        new Retention(answer.getLong(), answer.getLong()));
  }

  boolean serves(byte[] stream) {
    return peers.serves(stream);
  }

  long layout() {
    return peers.layout();
  }

  /** Asks the owner of a stream for its snapshot. */
  @Nullable StoredSnapshot snapshot(String stream, long bytesMax) throws IOException {
    byte[] name = Bytes.utf8(stream);
    ByteBuffer answer =
        ask(name, message(SNAPSHOT, 8 + name.length).putLong(bytesMax).put(name).array());
    return answer.hasRemaining()
        ? new StoredSnapshot(stream, answer.getLong(), answer.getLong(), rest(answer))
        : null;
  }

  /** Asks the owner of a stream for its events. */
  Page page(byte[] stream, Selection which, int most, long bytesMax) throws IOException {
    return page(
        ask(stream, question(READ, bytesMax, which, most, stream.length).put(stream).array()));
  }

  boolean defersToPrimary() {
    return peers.defersToPrimary();
  }

  /**
   * Asks the primary of a replication group, which owns every stream, for a subscriber's next page.
   */
  Page primaryPage(Selection which, int most, long bytesMax) throws IOException {
    return page(ask(Bytes.EMPTY, question(TAIL, bytesMax, which, most, 0).array()));
  }

  /** Asks the primary of a replication group for the position of its next event. */
  long primaryEnd() throws IOException {
    return ask(Bytes.EMPTY, new byte[] {END}).getLong();
  }

  List<String> owners() {
    return peers.owners();
  }

  /** Asks one of the {@link #owners} for the events after the selection's checkpoint. */
  Step follow(String owner, Selection which, int most, long bytesMax) throws IOException {
    return step(FOLLOW, owner, which, most, bytesMax);
  }

  /**
   * Asks one of the {@link #owners} for the event streams that begin after the selection's
   * checkpoint.
   */
  Step names(String owner, Selection which, int most, long bytesMax) throws IOException {
    return step(NAMES, owner, which, most, bytesMax);
  }

  private Step step(byte operation, String owner, Selection which, int most, long bytesMax)
      throws IOException {
    byte[] from = Bytes.utf8(Objects.requireNonNull(which.clusterFrom()));
    byte[] question = question(operation, bytesMax, which, most, from.length).put(from).array();
    questions.acquireUninterruptibly();
    try {
      ByteBuffer answer = Objects.requireNonNull(result(peers.ask(owner, question)));
      Mark mark = Mark.read(answer);
      BitSet slots = BitSet.valueOf(sized(answer));
      return new Step(page(answer), slots, mark);
    } finally {
      questions.release();
    }
  }

  /**
   * Creates a read that merges the events of all stores. The read fails if event streams have moved
   * between stores since {@code layout} was obtained.
   */
  ReadMemory.Read<Page> merge(Selection which, int most, long layout) {
    LongSummaryStatistics sizes = new LongSummaryStatistics();
    return bytesMax -> {
      // Divide the byte limit equally among the stores, unless an earlier attempt showed that a
      // store needs more.
      long each = Math.max(bytesMax / stores, sizes.getMax());
      byte[] question = question(READ_ALL, each, which, most, 8).putLong(layout).array();
      return merge(askAll(question, sizes), which, most);
    };
  }

  /**
   * Sends a read request to all stores and returns their pages. Records each response's size in
   * {@code sizes}, including responses that exceeded the byte limit.
   */
  private List<Page> askAll(byte[] question, LongSummaryStatistics sizes) throws IOException {
    List<Page> pages = new ArrayList<>();
    long before = sizes.getSum();
    questions.acquireUninterruptibly();
    try {
      List<CompletableFuture<byte[]>> all = peers.askAll(question);
      stores = Math.max(1, all.size());
      for (var asked : all) {
        try {
          ByteBuffer answer = result(asked);
          if (answer == null) {
            throw new AppendException(Reason.BUSY, "streams have moved; read again", -1);
          }
          sizes.accept(answer.limit());
          pages.add(page(answer));
        } catch (ReadLimitException e) {
          sizes.accept(e.bytes());
        }
      }
      if (pages.size() < all.size()) {
        throw new ReadLimitException(sizes.getSum() - before);
      }
      return pages;
    } finally {
      questions.release();
    }
  }

  /**
   * Merges the events of all stores by position. Events with the same position are never split
   * across pages.
   */
  private static Page merge(List<Page> pages, Selection which, int most) {
    // Negate positions in a backward read, so that the merge is always ascending.
    int sign = which.isBackward() ? -1 : 1;
    ToLongFunction<Event> rank = event -> sign * event.position();
    List<Event> events = new ArrayList<>();
    long limit = Long.MAX_VALUE;
    long end = sign * which.from();
    for (Page page : pages) {
      events.addAll(page.events());
      end = Math.max(end, sign * page.next());
      if (!page.isLast()) {
        limit = Math.min(limit, sign * page.next());
      }
    }
    events.sort(Comparator.comparingLong(rank));
    if (events.size() > most) {
      limit =
          Math.min(
              limit,
              Math.max(
                  rank.applyAsLong(events.get(most)), rank.applyAsLong(events.getFirst()) + 1));
    }
    long next = Math.min(limit, end);
    events.removeIf(event -> rank.applyAsLong(event) >= next);
    return new Page(events, sign * next, limit == Long.MAX_VALUE);
  }

  // ---- sending requests to other stores

  /** Asks the owner of a stream, retrying while the stream is moving. */
  private ByteBuffer ask(byte[] stream, byte[] question) throws IOException {
    questions.acquireUninterruptibly();
    try {
      for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        ByteBuffer answer = result(peers.askOwner(stream, question));
        if (answer != null) {
          return answer;
        }
        LockSupport.parkNanos(RETRY_NANOS);
      }
    } finally {
      questions.release();
    }
    throw new AppendException(Reason.BUSY, "no node serves the stream; try again", -1);
  }

  /**
   * Waits for another store's response. Returns null if that store does not own the requested event
   * streams.
   */
  private static @Nullable ByteBuffer result(CompletableFuture<byte[]> asked) throws IOException {
    ByteBuffer answer;
    try {
      answer = ByteBuffer.wrap(asked.join());
    } catch (CompletionException e) {
      throw new NoAnswerException(e);
    }
    byte status = answer.get();
    if (status == TOO_LARGE) {
      throw new ReadLimitException(answer.getLong());
    }
    if (status == DAMAGED) {
      throw new LogDamageException("", -1, text(answer));
    }
    if (status == REFUSED) {
      long version = answer.getLong();
      String[] parts = text(answer).split(" ", 2);
      throw new AppendException(Reason.valueOf(parts[0]), parts[1], version);
    }
    return status == DONE ? answer : null;
  }

  // ---- handling requests from other stores

  /** Handles a request from another store; blocks. */
  byte[] answer(byte[] question, ReadMemory memory) throws IOException {
    ByteBuffer in = ByteBuffer.wrap(question);
    try {
      byte operation = in.get();
      return switch (operation) {
        case APPEND -> answerAppend(question);
        case READ, READ_ALL -> limited(in.getLong(), answerRead(in, operation == READ_ALL, memory));
        case FOLLOW -> limited(in.getLong(), answerStep(reader::pageWithDeletions, in, memory));
        case NAMES -> limited(in.getLong(), answerStep(reader::pageOfNames, in, memory));
        case TAIL -> limited(in.getLong(), answerTail(in, memory));
        case END -> {
          requirePrimary();
          yield message(DONE, 8).putLong(reader.end()).array();
        }
        case VERSIONS -> {
          StreamVersions versions = reader.versions(served(in));
          yield message(DONE, 40)
              .putLong(versions.first())
              .putLong(versions.next())
              .putLong(versions.deletedBefore())
              .putLong(versions.retention().maxCount())
              .putLong(versions.retention().maxAgeMillis())
              .array();
        }
        case SNAPSHOT -> limited(in.getLong(), answerSnapshot(served(in), memory));
        default -> throw new IOException("unknown operation " + operation);
      };
    } catch (BufferUnderflowException e) {
      throw new IOException("the request is truncated", e);
    } catch (ElsewhereException e) {
      return new byte[] {ELSEWHERE};
    } catch (AppendException e) {
      byte[] text = Bytes.utf8(e.reason().name() + " " + e.getMessage());
      return message(REFUSED, 8 + text.length).putLong(e.currentVersion()).put(text).array();
    } catch (LogDamageException | EncryptionException e) {
      byte[] text = Bytes.utf8("On node " + peers.name() + ": " + e.getMessage());
      return message(DAMAGED, text.length).put(text).array();
    }
  }

  private byte[] answerAppend(byte[] question) throws IOException {
    EventRecord record = new EventRecord();
    List<AppendRequest> parts = new ArrayList<>();
    int at = 1;
    do {
      record.read(question, at, question.length);
      Content content = record.content();
      Digest stream = reader.digest(content.stream());
      parts.add(new AppendRequest(record.kind(), stream, content, record.version()));
      at += record.size();
    } while (at < question.length);
    AppendRequest request = AppendRequest.link(parts);
    request.isForwarded = true;
    try {
      AppendResult where = appender.submit(request).join();
      return message(DONE, 17)
          .putLong(where.position())
          .putLong(where.version())
          .put(flag(where.isDuplicate()))
          .array();
    } catch (CompletionException e) {
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
  }

  /**
   * Returns the response or, if it exceeds the memory that the requesting store has reserved, a
   * TOO_LARGE status with the size needed.
   */
  private static byte[] limited(long bytesMax, byte[] answer) {
    return answer.length <= bytesMax
        ? answer
        : message(TOO_LARGE, 8).putLong(answer.length).array();
  }

  private byte[] answerSnapshot(String stream, ReadMemory memory) throws IOException {
    try (Held<Optional<StoredSnapshot>> held =
        memory.read(
            false,
            ReadMemory.Reader.INTERNAL,
            limit -> Optional.ofNullable(reader.snapshot(stream, limit)))) {
      StoredSnapshot found = held.value().orElse(null);
      return found == null
          ? new byte[] {DONE}
          : message(DONE, 16 + found.data().length)
              .putLong(found.version())
              .putLong(found.timeMillis())
              .put(found.data())
              .array();
    }
  }

  private byte[] answerRead(ByteBuffer in, boolean isOfAll, ReadMemory memory) throws IOException {
    long from = in.getLong();
    int most = in.getInt();
    Selection rules = rules(in);
    Selection which =
        new Selection(
            isOfAll ? null : served(in),
            from,
            rules.includesDeleted(),
            rules.isBackward(),
            rules.types(),
            rules.prefix(),
            null);
    Predicate<EventRecord> isOwn = record -> peers.owns(record.streamBytes());
    try (Held<Page> held =
        memory.read(
            false, ReadMemory.Reader.INTERNAL, limit -> reader.page(which, most, limit, isOwn))) {
      if (isOfAll && in.getLong() != peers.layout()) {
        throw new ElsewhereException();
      }
      return answer(Bytes.EMPTY, held.value());
    }
  }

  private void requirePrimary() {
    if (peers.defersToPrimary()) {
      throw new ElsewhereException();
    }
  }

  private byte[] answerTail(ByteBuffer in, ReadMemory memory) throws IOException {
    requirePrimary();
    long from = in.getLong();
    int most = in.getInt();
    Selection which = rules(in).from(from);
    try (Held<Page> held =
        memory.read(
            false,
            ReadMemory.Reader.INTERNAL,
            limit -> reader.pageWithDeletions(which, most, limit, record -> true))) {
      return answer(Bytes.EMPTY, held.value());
    }
  }

  private byte[] answerStep(EventReader.Pages pages, ByteBuffer in, ReadMemory memory)
      throws IOException {
    in.getLong(); // skip the request's start position: its checkpoint is used instead
    int most = in.getInt();
    Selection rules = rules(in);
    String from = text(in);
    try (Held<Step> held =
        memory.read(
            false,
            ReadMemory.Reader.INTERNAL,
            limit ->
                from.equals("$")
                    ? checkpoints.skip()
                    : checkpoints.read(
                        pages, rules.inCluster(from), Checkpoint.parse(from), most, limit))) {
      Step step = held.value();
      byte[] slots = step.slots().toByteArray();
      ByteBuffer head = ByteBuffer.allocate(Mark.BYTES + Integer.BYTES + slots.length);
      step.mark().put(head);
      return answer(head.putInt(slots.length).put(slots).array(), step.page());
    }
  }

  private static byte[] answer(byte[] head, Page page) {
    List<byte[]> records = page.events().stream().map(StreamRouter::record).toList();
    ByteBuffer out =
        message(DONE, head.length + 9 + records.stream().mapToInt(each -> each.length).sum());
    out.put(head).putLong(page.next()).put(flag(page.isLast()));
    records.forEach(out::put);
    return out.array();
  }

  /** Reads the name of a stream, which this store must serve. */
  private String served(ByteBuffer in) {
    String stream = text(in);
    if (!peers.serves(Bytes.utf8(stream))) {
      throw new ElsewhereException();
    }
    return stream;
  }

  /**
   * Thrown when this store does not currently serve the event stream. The request has had no
   * effect.
   */
  private static final class ElsewhereException extends RuntimeException {
    private static final long serialVersionUID = 1;

    ElsewhereException() {
      super(null, null, false, false);
    }
  }

  // ---- encoding

  private static ByteBuffer message(byte first, int more) {
    return ByteBuffer.wrap(EventCopies.newBytes(1 + more)).put(first);
  }

  private static ByteBuffer question(
      byte operation, long bytesMax, Selection which, int most, int more) {
    List<byte[]> texts =
        Stream.concat(Stream.of(which.prefix()), which.types().stream()).map(Bytes::utf8).toList();
    int textBytes = texts.stream().mapToInt(text -> 4 + text.length).sum();
    ByteBuffer out =
        message(operation, 23 + textBytes + more)
            .putLong(bytesMax)
            .putLong(which.from())
            .putInt(most)
            .put(flag(which.includesDeleted()))
            .put(flag(which.isBackward()))
            .put((byte) which.types().size());
    texts.forEach(text -> out.putInt(text.length).put(text));
    return out;
  }

  /**
   * Decodes the selection options of a read request, such as direction and filters, but not its
   * event stream or start position.
   */
  private static Selection rules(ByteBuffer in) {
    Selection rules = new Selection(null, 0, in.get() != 0);
    rules = in.get() != 0 ? rules.backward() : rules;
    int count = in.get();
    rules = rules.withPrefix(new String(sized(in), StandardCharsets.UTF_8));
    List<String> types = new ArrayList<>();
    while (types.size() < count) {
      types.add(new String(sized(in), StandardCharsets.UTF_8));
    }
    return rules.ofTypes(types);
  }

  /** Reads a length-prefixed byte array. */
  private static byte[] sized(ByteBuffer in) {
    int length = in.getInt();
    if (length < 0 || length > in.remaining()) {
      throw new BufferUnderflowException();
    }
    byte[] bytes = new byte[length];
    in.get(bytes);
    return bytes;
  }

  private static byte flag(boolean value) {
    return (byte) (value ? 1 : 0);
  }

  private static byte[] rest(ByteBuffer in) {
    byte[] bytes = EventCopies.newBytes(in.remaining());
    in.get(bytes);
    return bytes;
  }

  private static String text(ByteBuffer in) {
    return new String(rest(in), StandardCharsets.UTF_8);
  }

  private static byte[] record(Event event) {
    Content content =
        new Content(
            Bytes.utf8(event.stream()),
            Bytes.utf8(event.id()),
            Bytes.utf8(event.type()),
            Bytes.utf8(event.metadata()),
            event.data());
    byte[] bytes = EventCopies.newBytes(content.size());
    Kind kind =
        event.isTruncation() ? Kind.RETENTION : event.isDeletion() ? Kind.DELETION : Kind.EVENT;
    AppendResult where = new AppendResult(event.position(), event.version(), false);
    EventRecord.put(bytes, 0, kind, where, event.timeMillis(), content, false);
    return bytes;
  }

  private static Page page(ByteBuffer in) throws IOException {
    long next = in.getLong();
    boolean isLast = in.get() != 0;
    byte[] records = in.array();
    List<Event> events = new ArrayList<>();
    EventRecord record = new EventRecord();
    for (int at = in.position(); at < records.length; at += record.size()) {
      record.read(records, at, records.length);
      events.add(
          record.kind() == Kind.RETENTION
              ? Event.truncation(record.position(), record.streamName(), record.version())
              : record.event());
    }
    return new Page(events, next, isLast);
  }
}
