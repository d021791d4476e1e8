package io.hydrion.cluster;

import io.hydrion.cluster.topology.Futures;
import io.hydrion.cluster.topology.Node;
import io.hydrion.durability.LibraryFiles;
import io.hydrion.memory.Heap;
import io.hydrion.script.FunctionLibrary;
import io.hydrion.script.Functions;
import io.hydrion.util.Bytes;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the code of function libraries by its digest, and copies it between nodes. Thread-safe; all
 * methods but {@link #answer} and {@link #hold} may block.
 */
public final class LibraryCopies {
  private static final int CHUNK_BYTES = 1 << 20;

  /** How long another node has for each chunk. */
  private static final long ANSWER_MILLIS = 5000;

  /** How long code is kept that the list does not name yet. It exceeds the time for a change. */
  private static final long HELD_MILLIS = 60_000;

  /** Sends a question to another node's {@link #answer}. */
  public interface Peers {
    CompletableFuture<byte[]> ask(String node, byte[] question, long timeoutMillis);
  }

  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Held(byte[] code, long sinceMillis) {}

  private final Cluster cluster;
  private final Functions functions;
  private final @Nullable LibraryFiles files;
  private final Clock clock;
  private final Peers peers;
  private final Map<String, Held> held = new ConcurrentHashMap<>();

  LibraryCopies(
      Cluster cluster,
      Functions functions,
      @Nullable LibraryFiles files,
      Clock clock,
      Peers peers) {
    this.cluster = cluster;
    this.functions = functions;
    this.files = files;
    this.clock = clock;
    this.peers = peers;
  }

  /** Keeps code in memory until it is listed, or for a minute. */
  void hold(String digest, byte[] code) {
    held.put(digest, new Held(code, clock.monotonicMillis()));
  }

  boolean holdsAny() {
    return !held.isEmpty();
  }

  /** Saves the listed libraries, and deletes all code that is neither listed nor about to be. */
  void retain(Collection<String> listed) throws IOException {
    held.values().removeIf(each -> clock.monotonicMillis() - each.sinceMillis > HELD_MILLIS);
    for (FunctionLibrary library : functions.libraries()) {
      if (listed.contains(library.digest())) {
        save(library.digest(), library.code());
        held.remove(library.digest());
      }
    }
    if (files != null) {
      files.retain(digest -> listed.contains(digest) || held.containsKey(digest));
    }
  }

  private void save(String digest, byte[] code) throws IOException {
    if (files != null) {
      files.save(digest, code);
    }
  }

  private byte @Nullable [] findHere(String digest) throws IOException {
    Held recent = held.get(digest);
    if (recent != null) {
      return recent.code;
    }
    for (FunctionLibrary library : functions.libraries()) {
      if (library.digest().equals(digest)) {
        return library.code();
      }
    }
    return files == null ? null : files.read(digest);
  }

  /** Returns code from this node or the first other one that has it, or null. */
  byte @Nullable [] find(String digest) {
    for (Node node : liveNodes()) {
      try {
        return fetch(node.id(), digest);
      } catch (IOException e) {
        // The next node may have it.
      }
    }
    return null;
  }

  private List<Node> liveNodes() {
    return cluster.view().topology().nodes().stream()
        .filter(node -> !node.hasFailed() || node.id().equals(cluster.id()))
        .toList();
  }

  /** Returns code from this node, or else from the given one. */
  byte[] fetch(String node, String digest) throws IOException {
    byte[] code = findHere(digest);
    for (int at = 0; code == null || (at > 0 && at < code.length); at += CHUNK_BYTES) {
      ByteBuffer chunk = ByteBuffer.wrap(ask(node, "READ " + digest + " " + at));
      int length = chunk.remaining() < Integer.BYTES ? -1 : chunk.getInt();
      code = code == null && length > 0 ? Heap.tryBytes(length) : code;
      if (code == null || chunk.remaining() != Math.min(CHUNK_BYTES, code.length - at)) {
        throw new IOException("a library of " + length + " bytes cannot be received");
      }
      chunk.get(code, at, chunk.remaining());
    }
    if (!FunctionLibrary.digestOf(code).equals(digest)) {
      throw new IOException("a library has arrived damaged");
    }
    return code;
  }

  /** Returns the digests of the libraries that a node has loaded. */
  List<String> loadedAt(String node) throws IOException {
    return Bytes.string(ask(node, "LIST")).lines().toList();
  }

  private byte[] ask(String node, String question) throws IOException {
    try {
      return send(node, question, ANSWER_MILLIS).join();
    } catch (CompletionException e) {
      throw new IOException("node " + node + " does not send its libraries", e);
    }
  }

  private CompletableFuture<byte[]> send(String node, String question, long timeoutMillis) {
    return node.equals(cluster.id())
        ? answer(Bytes.of(question))
        : peers.ask(node, Bytes.of(question), timeoutMillis);
  }

  /**
   * Lets all nodes save a library's code.
   *
   * @throws IOException unless more than half of the live nodes have done so
   */
  void spread(FunctionLibrary library) throws IOException {
    hold(library.digest(), library.code());
    String question = "SAVE " + library.digest() + " " + cluster.id();
    long timeoutMillis = ANSWER_MILLIS * (1 + library.code().length / CHUNK_BYTES);
    List<CompletableFuture<Boolean>> answers =
        liveNodes().stream()
            .map(node -> send(node.id(), question, timeoutMillis))
            .map(answer -> answer.handle((done, failure) -> failure == null))
            .toList();
    if (answers.stream().filter(CompletableFuture::join).count() <= answers.size() / 2) {
      throw new IOException("too few nodes have saved the library " + library.name());
    }
  }

  /**
   * Answers {@code LIST} with the digests of the loaded libraries, {@code READ digest offset} with
   * the code's length and a chunk of it, and {@code SAVE digest node} once the code is saved here.
   */
  public CompletableFuture<byte[]> answer(byte[] question) {
    return Futures.call(
        Thread::startVirtualThread, () -> answer(Bytes.string(question).split(" ", -1)));
  }

  private byte[] answer(String[] words) throws IOException {
    if (words[0].equals("LIST")) {
      return Bytes.of(String.join("\n", functions.digests().values()));
    } else if (words.length == 3 && words[0].equals("SAVE")) {
      byte[] code = fetch(words[2], words[1]);
      hold(words[1], code);
      save(words[1], code);
      return Bytes.EMPTY;
    }
    byte[] code = words.length == 3 && words[0].equals("READ") ? findHere(words[1]) : null;
    if (code == null) {
      throw new IOException("this node lacks the library");
    }
    int at = Math.clamp(Integer.parseInt(words[2]), 0, code.length);
    int length = Math.min(CHUNK_BYTES, code.length - at);
    return ByteBuffer.allocate(Integer.BYTES + length)
        .putInt(code.length)
        .put(code, at, length)
        .array();
  }
}
