package io.hydrion;

import io.hydrion.execution.Worker;
import io.hydrion.execution.session.Departure;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.WordArguments;
import io.hydrion.server.Backend;
import io.hydrion.server.LocalConnection;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A client of an embedded server in the same process, for any command, without a socket. Like a
 * connection, it has its own database, transaction, subscriptions and name. Thread-safe: one
 * command at a time.
 */
public final class HydrionClient implements AutoCloseable {
  /**
   * The number of leading bytes of each argument that is enough to determine which arguments are
   * keys.
   */
  private static final int KEYWORD_MAX = 128;

  /** The maximum number of messages waiting to be fetched; beyond it the oldest are dropped. */
  private static final int MESSAGES_MAX = 10_000;

  private final Backend backend;
  private Worker worker;
  private volatile LocalConnection connection;
  private final BlockingQueue<Object> messages = new LinkedBlockingQueue<>(MESSAGES_MAX);

  /**
   * Pending tasks of the in-process connection. The thread that is waiting for a reply runs them.
   */
  private final BlockingQueue<Runnable> tasks = new LinkedBlockingQueue<>();

  private volatile boolean closed;

  HydrionClient(Backend backend) {
    this.backend = backend;
    connect();
  }

  private synchronized void connect() {
    worker = backend.newWorker();
    LocalConnection.User user =
        new LocalConnection.User() {
          @Override
          public void send(byte[] pushed) {
            take(pushed);
          }

          @Override
          public boolean isBusy() {
            return true; // exempt from the idle timeout, since this client does not reconnect
          }
        };
    connection =
        new LocalConnection(
            backend, worker, tasks::add, "in-process:0", "in-process:0", true, user);
    closed = false;
  }

  /**
   * Runs a command with string arguments, which are sent as UTF-8.
   *
   * @return strings as {@code byte[]}, status replies as {@code String}, numbers as {@code Long},
   *     arrays as {@code List}, RESP3's other types as their Java counterparts, and null for no
   *     value
   * @throws CommandException when the reply is an error
   * @throws java.io.UncheckedIOException when the append log failed before the changes were written
   */
  public @Nullable Object call(String... arguments) {
    byte[][] bytes = new byte[arguments.length][];
    for (int i = 0; i < arguments.length; i++) {
      bytes[i] = Bytes.utf8(arguments[i]);
    }
    return call(bytes);
  }

  /** Runs a command; see {@link #call(String...)}. */
  public synchronized @Nullable Object call(byte[]... arguments) {
    if (isClosed()) {
      throw new IllegalStateException("the client is closed");
    }
    ByteBuffer request = encode(arguments);
    OwnedBytes replies = run(request);
    BufferPool.release(request.array());
    Object reply = reply(new RespReader(replies.array(), replies.length()));
    replies.release();
    if (reply instanceof RespReader.ReplyError error) {
      throw refusal(error.message(), arguments);
    }
    return reply;
  }

  private CommandException refusal(String reply, byte[][] arguments) {
    List<String> words =
        Arrays.stream(arguments)
            .map(each -> Bytes.string(each, 0, Math.min(each.length, KEYWORD_MAX)))
            .toList();
    String operation = words.isEmpty() ? "" : words.getFirst();
    CommandSpec command = backend.context().commands().find(operation);
    if (command != null && !command.subcommands().isEmpty() && words.size() > 1) {
      command = command.subcommands().get(Bytes.lower(words.get(1)));
      operation += command == null ? "" : " " + words.get(1);
    }
    List<byte[]> keys = new ArrayList<>();
    boolean hasKey =
        command != null
            && command.accepts(words.size())
            && command.keys(new WordArguments(words), (i, flags) -> keys.add(arguments[i]))
            && !keys.isEmpty();
    return CommandException.of(reply, Bytes.upper(operation), hasKey ? keys.getFirst() : null);
  }

  private ByteBuffer encode(byte[][] arguments) {
    long length = headerLength(arguments.length);
    for (byte[] argument : arguments) {
      length += headerLength(argument.length) + argument.length + 2L;
    }
    byte[] request = length > Integer.MAX_VALUE - 64 ? null : BufferPool.tryTake((int) length);
    if (request == null) {
      throw refusal(NoMemoryException.WORK_ERROR, arguments);
    }
    ByteBuffer to = ByteBuffer.wrap(request).put(Bytes.of("*" + arguments.length + "\r\n"));
    for (byte[] argument : arguments) {
      to.put(Bytes.of("$" + argument.length + "\r\n"))
          .put(argument)
          .put((byte) '\r')
          .put((byte) '\n');
    }
    return to;
  }

  private static int headerLength(int count) {
    return Bytes.decimalLength(count) + 3;
  }

  /**
   * Extracts the reply from a command's output. The rest is queued as messages: earlier push
   * messages, and the extra confirmations of a command such as SUBSCRIBE with several channels.
   */
  private @Nullable Object reply(RespReader reader) {
    Object reply = null;
    boolean found = false;
    Object push = null;
    while (reader.hasNext()) {
      boolean isPush = reader.isPush();
      Object next = reader.next();
      if (isPush && push == null) {
        push = next;
      } else if (isPush || found) {
        offer(next);
      } else {
        reply = next;
        found = true;
      }
    }
    if (!found) {
      return push;
    }
    offer(push);
    return reply;
  }

  /** Runs a command on this thread, and waits for its reply. */
  private OwnedBytes run(ByteBuffer request) {
    CompletableFuture<OwnedBytes> result = connection.call(request.array(), request.position());
    if (!result.isDone()) {
      result.whenComplete((reply, failure) -> tasks.add(() -> {}));
    }
    InterruptedException interrupt = null;
    while (!result.isDone()) {
      try {
        tasks.take().run();
      } catch (InterruptedException e) {
        interrupt = e;
        connection.session().leave(Departure.INTERRUPT);
      }
    }
    if (interrupt != null) {
      connection.session().endInterrupt();
      Thread.currentThread().interrupt();
      if (!result.isCompletedExceptionally() && result.join().length() == 0) {
        throw new IllegalStateException("interrupted while a command was blocked", interrupt);
      }
    }
    try {
      return result.join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof RuntimeException cause) {
        throw cause;
      }
      throw e;
    }
  }

  /** The value of a key as a UTF-8 string; null when the key does not exist. */
  public @Nullable String get(String key) {
    return call("GET", key) instanceof byte[] value
        ? new String(value, StandardCharsets.UTF_8)
        : null;
  }

  /** Sets a key to a string. */
  public void set(String key, String value) {
    call("SET", key, value);
  }

  /**
   * Returns the next message of a subscription ({@code [type, channel, payload]}), or null after
   * the timeout. Only the newest 10,000 messages that have not been fetched are kept.
   */
  public @Nullable Object message(long timeoutMillis) throws InterruptedException {
    return messages.poll(timeoutMillis, TimeUnit.MILLISECONDS);
  }

  private void take(byte[] bytes) {
    RespReader reader = new RespReader(bytes, bytes.length);
    while (reader.hasNext()) {
      Object message = reader.next();
      if (message instanceof List<?> || message instanceof Map<?, ?>) {
        offer(message);
      }
    }
  }

  private void offer(@Nullable Object message) {
    while (message != null && !messages.offer(message)) {
      messages.poll();
    }
  }

  /** Whether the client has been closed, by its owner or by a command such as CLIENT KILL. */
  boolean isClosed() {
    return closed || connection.session().isClosing();
  }

  /** Replaces the connection with a new one, even if it is blocked or has been closed. */
  void reset() {
    close();
    messages.clear();
    connect();
  }

  /** Closes the client; a call that is waiting in another thread ends with an exception. */
  @Override
  public void close() {
    if (!closed) {
      closed = true;
      // Close the connection first: that ends any blocked call, which holds the monitor that
      // release() needs.
      connection.session().leave(Departure.CLOSE);
      connection.close();
      release();
    }
  }

  private synchronized void release() {
    for (Runnable task; (task = tasks.poll()) != null; ) {
      task.run();
    }
    worker.retire();
  }
}
