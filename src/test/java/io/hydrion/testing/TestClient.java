package io.hydrion.testing;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.engine.Commands;
import io.hydrion.engine.Engine;
import io.hydrion.engine.Modules;
import io.hydrion.execution.Worker;
import io.hydrion.execution.session.ClientOutput;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.memory.NativeMemory;
import io.hydrion.memory.Span;
import io.hydrion.memory.VirtualMemory;
import io.hydrion.protocol.LargeArgument;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.time.Clock;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A client without a socket, whose commands run on the thread that calls it. */
public final class TestClient implements ClientOutput {
  /** The value that {@link #call} returns when the command has blocked the client. */
  public static final String BLOCKED = "(blocked)";

  private static final byte[] RESUME = {};

  private final Engine engine;
  private final Worker worker;
  private final BlockingQueue<byte[]> sent = new LinkedBlockingQueue<>();
  public final Session session;
  private byte[] rest = {};

  /** Creates an engine with default settings for socketless test clients. */
  public static Engine newEngine(Clock clock) {
    return newEngine(clock, NativeMemory.open());
  }

  /**
   * Creates an engine with default settings. If {@code memory} is null, the keys are stored on the
   * heap.
   */
  public static Engine newEngine(Clock clock, @Nullable VirtualMemory memory) {
    return new Engine(
        new Settings(Config.defaults()),
        Modules.ALL,
        Commands::all,
        Map.of(),
        clock,
        new SplittableRandom(1),
        new FileDisk(),
        memory);
  }

  public TestClient(Engine engine) {
    this(engine, true);
  }

  /** Creates a client that may seem to be on another machine. */
  public TestClient(Engine engine, boolean isLoopback) {
    this.engine = engine;
    worker = engine.backend().newWorker();
    session =
        new Session(
            engine.context().sessions().nextId(),
            this,
            new SessionAddresses("a:1", "b:2", isLoopback, false),
            0);
    session.auth().setAuthenticated(true);
    engine.context().sessions().add(session);
  }

  public String id() {
    return Long.toString(session.id());
  }

  /** Runs a command and returns its reply, or {@link #BLOCKED} if there is none yet. */
  public @Nullable Object call(String... command) {
    List<@Nullable Object> replies = pipeline(command);
    return replies.isEmpty() ? BLOCKED : replies.getLast();
  }

  /**
   * Runs a command like {@link #call}, but puts each argument in a separate buffer, as if all of
   * them were large.
   */
  public @Nullable Object callDetached(String... command) {
    String stream = "*" + command.length + "\r\n" + head(command[0]) + command[0] + "\r\n";
    for (int i = 1; i < command.length; i++) {
      stream += head(command[i]);
      assertThat(run(Bytes.of(stream))).isEmpty();
      byte[] bytes = Bytes.of(command[i]);
      Span span =
          Objects.requireNonNull(
              engine.context().keyspace().slabs().tryAllocateArgument(bytes.length + 1));
      ByteBuffer view = span.buffer().slice(span.offset(), bytes.length).put(0, bytes);
      session.decoder().detach(new LargeArgument(span, span.offset(), view));
      stream += "\r\n";
    }
    List<@Nullable Object> replies = run(Bytes.of(stream));
    return replies.isEmpty() ? BLOCKED : replies.getLast();
  }

  private static String head(String word) {
    return "$" + word.length() + "\r\n";
  }

  /** Sends commands as one pipeline, and returns the replies of those that have completed. */
  public List<@Nullable Object> pipeline(String[]... commands) {
    RespWriter bytes = new RespWriter();
    for (String[] command : commands) {
      bytes.array(command.length);
      Arrays.stream(command).forEach(bytes::bulk);
    }
    return run(bytes.toBytes());
  }

  /** Runs inline commands, one per line, and returns their replies. */
  public List<@Nullable Object> inline(String lines) {
    return run(Bytes.of(lines));
  }

  private List<@Nullable Object> run(byte[] bytes) {
    assertThat(session.waiting().isBlocked()).as("a command before the last one's reply").isFalse();
    RespWriter out = worker.out();
    out.clear();
    int consumed = engine.backend().dispatcher().process(session, worker, bytes, 0, bytes.length);
    rest = Arrays.copyOfRange(bytes, consumed, bytes.length);
    List<@Nullable Object> replies = replies(out.toBytes());
    if (session.awaits(ClientWait.Reason.LOCK)) {
      replies.addAll(awaitReplies()); // a command is only waiting for its shard
    }
    return replies;
  }

  private static List<@Nullable Object> replies(byte[] bytes) {
    RespReader reader = new RespReader(bytes, bytes.length);
    List<@Nullable Object> replies = new ArrayList<>();
    while (reader.hasNext()) {
      replies.add(plain(reader.next()));
    }
    return replies;
  }

  private static @Nullable Object plain(@Nullable Object reply) {
    if (reply instanceof byte[] bytes) {
      return Bytes.string(bytes);
    }
    if (reply instanceof RespReader.ReplyError error) {
      return "-" + error.message();
    }
    if (reply instanceof List<?> list) {
      List<@Nullable Object> plain = new ArrayList<>();
      list.forEach(each -> plain.add(plain(each)));
      return plain;
    }
    return reply;
  }

  /**
   * Waits until the client is unblocked, runs the commands that it sent meanwhile, and returns all
   * replies.
   */
  public List<@Nullable Object> awaitReplies() {
    List<@Nullable Object> replies = new ArrayList<>();
    while (true) {
      byte[] bytes = next(10_000);
      assertThat(bytes).as("the client waits no longer").isNotNull();
      if (bytes == RESUME) {
        session.resume(engine.context().clock().millis());
        replies.addAll(run(rest));
        return replies;
      }
      replies.addAll(replies(bytes));
    }
  }

  public @Nullable Object awaitReply() {
    List<@Nullable Object> replies = awaitReplies();
    assertThat(replies).hasSize(1);
    return replies.getFirst();
  }

  private byte @Nullable [] next(long millis) {
    try {
      return sent.poll(millis, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  public boolean isWaiting() {
    return session.waiting().isBlocked() && sent.isEmpty();
  }

  /**
   * Disconnects the client and returns its unread replies, including one that is in flight because
   * it has just been unblocked.
   */
  public List<@Nullable Object> disconnect() {
    boolean isBlocked = session.waiting().isBlocked();
    engine.backend().clients().disconnected(session);
    List<@Nullable Object> replies = new ArrayList<>();
    for (byte[] bytes; (bytes = next(isBlocked ? 10_000 : 0)) != null && bytes != RESUME; ) {
      replies.addAll(replies(bytes));
    }
    return replies;
  }

  @Override
  public void send(byte[] bytes) {
    sent.add(bytes);
  }

  @Override
  public void close(boolean gently) {}

  @Override
  public void resume() {
    sent.add(RESUME);
  }

  @Override
  public long pendingBytes() {
    return 0;
  }

  @Override
  public void execute(Runnable task) {}
}
