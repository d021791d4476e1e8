package io.hydrion.event.store;

import io.hydrion.event.AppendException;
import io.hydrion.event.AppendException.Reason;
import io.hydrion.event.AppendResult;
import io.hydrion.event.Event;
import io.hydrion.event.Selection;
import io.hydrion.event.StoredSnapshot;
import io.hydrion.event.StreamVersions;
import io.hydrion.event.segment.Digest;
import io.hydrion.event.segment.EventRecord;
import io.hydrion.event.segment.EventRecord.Kind;
import io.hydrion.event.store.EventReader.Page;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Forwards reads and appends to whichever of the {@link StorePeers} owns the stream. Thread-safe.
 */
final class StreamRouter {
  /*
   * A question is an operation (one byte) and its arguments. An answer is a status (one byte) and the
   * result. Events and requests travel as their records.
   */
  private static final byte APPEND = 1;
  private static final byte READ = 2;
  private static final byte READ_ALL = 3;
  private static final byte VERSIONS = 4;
  private static final byte SNAPSHOT = 5;

  private static final byte DONE = 0;
  private static final byte REFUSED = 1;
  private static final byte ELSEWHERE = 2;

  private static final int ATTEMPTS_MAX = 250;
  private static final long RETRY_NANOS = 20_000_000;
  private static final int QUESTIONS_MAX = 128;

  private final StorePeers peers;
  private final Appender appender;
  private final EventReader reader;
  private final Semaphore questions = new Semaphore(QUESTIONS_MAX);

  /** The last in-flight request of each stream. The appender bounds their number. */
  private final Map<Digest, CompletableFuture<AppendResult>> forwarding = new ConcurrentHashMap<>();

  StreamRouter(StorePeers peers, Appender appender, EventReader reader) {
    this.peers = peers;
    this.appender = appender;
    this.reader = reader;
  }

  // ---- appending

  /** Takes a request that this store must not append. The appender calls it, in order. */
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
      byte[] question = new byte[1 + request.size()];
      question[0] = APPEND;
      EventRecord.put(
          question,
          1,
          request.kind,
          new AppendResult(0, request.version, false),
          0,
          request.streamName,
          request.id,
          request.type,
          request.data);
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
    return new StreamVersions(answer.getLong(), answer.getLong());
  }

  @Nullable StoredSnapshot snapshot(String stream) throws IOException {
    byte[] name = Bytes.utf8(stream);
    if (peers.serves(name)) {
      return reader.snapshot(stream);
    }
    ByteBuffer answer = ask(name, message(SNAPSHOT, name.length).put(name).array());
    return answer.hasRemaining()
        ? new StoredSnapshot(stream, answer.getLong(), answer.getLong(), rest(answer))
        : null;
  }

  /** The source for one read of a stream, or of all events; the latter fails when streams move. */
  EventFeed.Source source(@Nullable String stream) {
    if (stream == null) {
      long layout = peers.layout();
      return (which, most) -> merge(which, most, layout);
    }
    byte[] name = Bytes.utf8(stream);
    return (which, most) ->
        peers.serves(name)
            ? reader.page(which, most)
            : page(ask(name, question(READ, which, most, name.length).put(name).array()));
  }

  /** Merges the events of all stores by position. A page has all events of a position, or none. */
  private Page merge(Selection which, int most, long layout) throws IOException {
    List<Event> events = new ArrayList<>();
    long limit = Long.MAX_VALUE;
    long end = which.from();
    questions.acquireUninterruptibly();
    try {
      for (var asked : peers.askAll(question(READ_ALL, which, most, 8).putLong(layout).array())) {
        ByteBuffer answer = result(asked);
        if (answer == null) {
          throw new AppendException(Reason.BUSY, "streams have moved; read again", -1);
        }
        Page page = page(answer);
        events.addAll(page.events());
        end = Math.max(end, page.next());
        if (!page.isLast()) {
          limit = Math.min(limit, page.next());
        }
      }
    } finally {
      questions.release();
    }
    events.sort(Comparator.comparingLong(Event::position));
    if (events.size() > most) {
      limit =
          Math.min(limit, Math.max(events.get(most).position(), events.getFirst().position() + 1));
    }
    long next = Math.min(limit, end);
    events.removeIf(event -> event.position() >= next);
    return new Page(events, next, limit == Long.MAX_VALUE);
  }

  // ---- asking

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

  /** Waits for an answer; null: the other store is not the right one. */
  private static @Nullable ByteBuffer result(CompletableFuture<byte[]> asked) throws IOException {
    ByteBuffer answer;
    try {
      answer = ByteBuffer.wrap(asked.join());
    } catch (CompletionException e) {
      throw new IOException("another node has not answered: " + e.getCause(), e);
    }
    byte status = answer.get();
    if (status == REFUSED) {
      long version = answer.getLong();
      String[] parts = text(answer).split(" ", 2);
      throw new AppendException(Reason.valueOf(parts[0]), parts[1], version);
    }
    return status == DONE ? answer : null;
  }

  // ---- answering

  /** Handles a request from another store; blocks. */
  byte[] answer(byte[] question) throws IOException {
    ByteBuffer in = ByteBuffer.wrap(question);
    try {
      byte operation = in.get();
      return switch (operation) {
        case APPEND -> answerAppend(question);
        case READ, READ_ALL -> answerRead(in, operation == READ_ALL);
        case VERSIONS -> {
          StreamVersions versions = reader.versions(served(in));
          yield message(DONE, 16).putLong(versions.first()).putLong(versions.next()).array();
        }
        case SNAPSHOT -> {
          StoredSnapshot found = reader.snapshot(served(in));
          yield found == null
              ? new byte[] {DONE}
              : message(DONE, 16 + found.data().length)
                  .putLong(found.version())
                  .putLong(found.timeMillis())
                  .put(found.data())
                  .array();
        }
        default -> throw new IOException("unknown operation " + operation);
      };
    } catch (BufferUnderflowException e) {
      throw new IOException("the question ends too early", e);
    } catch (ElsewhereException e) {
      return new byte[] {ELSEWHERE};
    } catch (AppendException e) {
      byte[] text = Bytes.utf8(e.reason().name() + " " + e.getMessage());
      return message(REFUSED, 8 + text.length).putLong(e.currentVersion()).put(text).array();
    }
  }

  private byte[] answerAppend(byte[] question) throws IOException {
    EventRecord record = new EventRecord();
    record.read(question, 1, question.length);
    byte[] name = record.streamBytes();
    AppendRequest request =
        new AppendRequest(
            record.kind(),
            reader.digest(name),
            name,
            record.idBytes(),
            record.typeBytes(),
            record.data(),
            record.version());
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

  private byte[] answerRead(ByteBuffer in, boolean isOfAll) throws IOException {
    long from = in.getLong();
    int most = in.getInt();
    boolean includesDeleted = in.get() != 0;
    Selection which = new Selection(isOfAll ? null : served(in), from, includesDeleted);
    Page page = reader.page(which, most, record -> peers.owns(record.streamBytes()));
    if (isOfAll && in.getLong() != peers.layout()) {
      throw new ElsewhereException();
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.writeBytes(message(DONE, 9).putLong(page.next()).put(flag(page.isLast())).array());
    page.events().forEach(event -> out.writeBytes(record(event)));
    return out.toByteArray();
  }

  /** Reads the name of a stream, which this store must serve. */
  private String served(ByteBuffer in) {
    String stream = text(in);
    if (!peers.serves(Bytes.utf8(stream))) {
      throw new ElsewhereException();
    }
    return stream;
  }

  /** This store does not serve the stream now, and has done nothing. */
  private static final class ElsewhereException extends RuntimeException {
    private static final long serialVersionUID = 1;

    ElsewhereException() {
      super(null, null, false, false);
    }
  }

  // ---- encoding

  private static ByteBuffer message(byte first, int more) {
    return ByteBuffer.allocate(1 + more).put(first);
  }

  private static ByteBuffer question(byte operation, Selection which, int most, int more) {
    return message(operation, 13 + more)
        .putLong(which.from())
        .putInt(most)
        .put(flag(which.includesDeleted()));
  }

  private static byte flag(boolean value) {
    return (byte) (value ? 1 : 0);
  }

  private static byte[] rest(ByteBuffer in) {
    byte[] bytes = new byte[in.remaining()];
    in.get(bytes);
    return bytes;
  }

  private static String text(ByteBuffer in) {
    return new String(rest(in), StandardCharsets.UTF_8);
  }

  private static byte[] record(Event event) {
    byte[] stream = Bytes.utf8(event.stream());
    byte[] id = Bytes.utf8(event.id());
    byte[] type = Bytes.utf8(event.type());
    byte[] bytes = new byte[EventRecord.size(stream, id, type, event.data())];
    Kind kind = event.isDeletion() ? Kind.DELETION : Kind.EVENT;
    AppendResult where = new AppendResult(event.position(), event.version(), false);
    EventRecord.put(bytes, 0, kind, where, event.timeMillis(), stream, id, type, event.data());
    return bytes;
  }

  private static Page page(ByteBuffer in) throws IOException {
    long next = in.getLong();
    boolean isLast = in.get() != 0;
    byte[] records = rest(in);
    List<Event> events = new ArrayList<>();
    EventRecord record = new EventRecord();
    for (int at = 0; at < records.length; at += record.size()) {
      record.read(records, at, records.length);
      events.add(record.event());
    }
    return new Page(events, next, isLast);
  }
}
