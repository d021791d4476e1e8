package io.hydrion.module.event.client;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Retention;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.StoredSnapshot;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.util.Bytes;
import io.hydrion.util.OptionalDependency;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.VertxOptions;
import io.vertx.core.file.FileSystemOptions;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.core.net.KeyCertOptions;
import io.vertx.core.net.TrustOptions;
import java.io.IOException;
import java.net.URI;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;

/**
 * A client for a server's event store, using persistent, shared connections. Thread-safe.
 *
 * <p>Futures fail as those of {@link EventStore} do: with an {@link AppendException} when the store
 * refuses, and with an {@link IllegalArgumentException} for invalid arguments. They fail with an
 * {@link IOException} when the server can't be reached, the connection breaks, or a minute passes:
 * whether the event was appended is then unknown, and appending it again with the same id is safe.
 * Completion callbacks must not block.
 */
public abstract sealed class EventClient implements AutoCloseable
    permits HttpEventClient, GrpcEventClient {
  /**
   * The maximum number of pending requests. Further ones are refused, since they would wait too
   * long.
   */
  static final int PENDING_MAX = 10_000;

  /** How long a caller waits for a result, and a connection for a response. */
  static final int TIMEOUT_MILLIS = 60_000;

  static final int TICK_MILLIS = 1000;

  private static final int CONNECTIONS = 8;

  final Vertx vertx;
  private final Context loop;
  final URI server;

  /** The value of the header {@code authorization}; null without a password. */
  final @Nullable String authorization;

  /**
   * The results of unfinished requests, with their deadlines. A deadline or closing fails them,
   * wherever their requests are. They stay here until their requests end, which bounds those too.
   */
  private final Map<CompletableFuture<?>, Long> pending = new ConcurrentHashMap<>();

  /** The time of deadlines, which {@link #tick} advances. */
  private final AtomicLong elapsedMillis = new AtomicLong();

  private final Set<RemoteSubscription> subscriptions = ConcurrentHashMap.newKeySet();

  /** Completes when the event loop has ended; null while the client is open. Guarded by this. */
  private @Nullable CompletableFuture<Void> closing;

  EventClient(URI server) {
    this.server = server;
    String user = server.getUserInfo();
    authorization = user == null ? null : basic(user.contains(":") ? user : ":" + user);
    vertx =
        Vertx.vertx(
            new VertxOptions()
                .setEventLoopPoolSize(1)
                .setUseDaemonThread(true)
                .setFileSystemOptions(
                    new FileSystemOptions()
                        .setClassPathResolvingEnabled(false)
                        .setFileCachingEnabled(false)));
    loop = vertx.getOrCreateContext();
    vertx.setPeriodic(TICK_MILLIS, timer -> tick());
  }

  private static String basic(String credentials) {
    return "Basic " + Base64.getEncoder().encodeToString(Bytes.utf8(credentials));
  }

  /** Creates a client with at most 8 connections. */
  public static EventClient open(URI server) {
    return open(server, CONNECTIONS);
  }

  /**
   * Creates a client. Connections are opened on demand, and each subscription has one of its own.
   *
   * @param server {@code http://HOST:PORT} or {@code grpc://HOST:PORT}; {@code https} and {@code
   *     grpcs} with TLS. A password goes before the host: {@code grpc://[USER]:PASSWORD@HOST:PORT}
   * @param connections the maximum number of connections for requests
   */
  public static EventClient open(URI server, int connections) {
    return open(server, connections, null, null);
  }

  /**
   * Creates a client for a server that requires a client certificate or uses a private CA.
   *
   * @param keys the certificate to present; null: none
   * @param trust the authorities to accept; null: those of the JDK
   */
  public static EventClient open(
      URI server,
      int connections,
      @Nullable KeyManagerFactory keys,
      @Nullable TrustManagerFactory trust) {
    if (connections < 1) {
      throw new IllegalArgumentException("connections: " + connections);
    }
    if (server.getHost() == null || server.getScheme() == null) {
      throw new IllegalArgumentException(
          "no scheme and host in " + server.getRawSchemeSpecificPart());
    }
    HttpClientOptions tls;
    try {
      tls = new HttpClientOptions();
    } catch (NoClassDefFoundError e) {
      throw new IllegalStateException(OptionalDependency.HTTP.neededBy("EventClient"), e);
    }
    if (keys != null) {
      tls.setKeyCertOptions(KeyCertOptions.wrap(keys));
    }
    if (trust != null) {
      tls.setTrustOptions(TrustOptions.wrap(trust));
    }
    return switch (server.getScheme()) {
      case "http", "https" -> new HttpEventClient(server, connections, tls);
      case "grpc", "grpcs" -> new GrpcEventClient(server, connections, tls);
      default -> throw new IllegalArgumentException("neither HTTP nor gRPC: " + server.getScheme());
    };
  }

  boolean isEncrypted() {
    return server.getScheme().endsWith("s");
  }

  int port() {
    return server.getPort() > 0 ? server.getPort() : isEncrypted() ? 443 : 9080;
  }

  // ---- event store operations

  /**
   * Appends an event to a stream.
   *
   * @see EventStore#append
   */
  public final CompletableFuture<AppendResult> append(
      String stream, NewEvent event, long expectedVersion) {
    return append(stream, List.of(event), expectedVersion);
  }

  /**
   * Appends several events to a stream: all or none.
   *
   * @see EventStore#append(String, List, long)
   */
  public final CompletableFuture<AppendResult> append(
      String stream, List<NewEvent> events, long expectedVersion) {
    String name = named(stream);
    List<NewEvent> all = List.copyOf(events);
    if (all.isEmpty() || all.size() > NewEvent.COUNT_MAX) {
      throw new IllegalArgumentException("an append has 1 to " + NewEvent.COUNT_MAX + " events");
    }
    return call(() -> send(name, all, expectedVersion));
  }

  /**
   * Deletes a stream.
   *
   * @see EventStore#delete
   */
  public final CompletableFuture<AppendResult> delete(String stream, long expectedVersion) {
    String name = named(stream);
    return call(() -> sendDelete(name, expectedVersion));
  }

  /**
   * Reads events in order.
   *
   * @param most the maximum number of events; fewer are returned if they exceed about 1 MiB
   * @return at least one event, if there is any
   */
  public final CompletableFuture<List<Event>> read(Selection which, int most) {
    if (most < 1) {
      throw new IllegalArgumentException("most: " + most);
    }
    if (which.clusterFrom() != null) {
      throw new IllegalArgumentException("a cluster's checkpoint is for subscriptions");
    }
    requireUnicode(which);
    return call(() -> fetch(which, most));
  }

  /**
   * Sets which events a stream keeps.
   *
   * @see EventStore#setRetention
   */
  public final CompletableFuture<?> setRetention(String stream, Retention retention) {
    String name = named(stream);
    return call(() -> sendRetention(name, retention));
  }

  /** Returns which events a stream keeps. */
  public final CompletableFuture<Retention> retention(String stream) {
    String name = named(stream);
    return call(() -> fetchRetention(name));
  }

  /**
   * Publishes existing events and then new ones, each once and in order, at the subscriber's pace.
   * The subscriber must not block. If the connection breaks or the server restarts, the
   * subscription resumes after the last event. Fails if the initial connection fails; completes
   * when this client is closed.
   */
  public final Flow.Publisher<Event> subscribe(Selection which) {
    if (which.isBackward()) {
      throw new IllegalArgumentException("a subscription goes forward");
    }
    requireUnicode(which);
    return subscriber -> {
      RemoteSubscription events =
          new RemoteSubscription(this, which, subscriber, subscriptions::remove);
      subscriptions.add(events);
      events.start();
    };
  }

  /**
   * Saves a snapshot of a stream, replacing the previous one.
   *
   * @param version the version of the last event it covers
   */
  public final CompletableFuture<?> saveSnapshot(String stream, long version, byte[] data) {
    String name = named(stream);
    return call(() -> sendSnapshot(name, version, data));
  }

  /** Loads an event stream's latest snapshot; null if there is none or it was deleted. */
  public final CompletableFuture<@Nullable StoredSnapshot> loadSnapshot(String stream) {
    String name = named(stream);
    return call(() -> fetchSnapshot(name));
  }

  /** Deletes an event stream's snapshot, if there is one. */
  public final CompletableFuture<?> deleteSnapshot(String stream) {
    String name = named(stream);
    return call(() -> removeSnapshot(name));
  }

  /** Refuses half a surrogate pair, which would be sent as "?" and so select other events. */
  private static void requireUnicode(Selection which) {
    Bytes.requireUnicode(Objects.requireNonNullElse(which.stream(), which.prefix()));
    which.types().forEach(Bytes::requireUnicode);
  }

  private static String named(String stream) {
    if (stream.isEmpty()) {
      throw new IllegalArgumentException("a stream must have a name");
    }
    return Bytes.requireUnicode(stream);
  }

  /**
   * Sends a request from the event loop, because a response that arrived before its handler was set
   * would be lost.
   */
  @SuppressWarnings("CollectionUndefinedEquality") // the results are compared by identity
  private <T> CompletableFuture<T> call(Supplier<Future<T>> request) {
    if (pending.size() >= PENDING_MAX) {
      return CompletableFuture.failedFuture(
          new AppendException(Reason.BUSY, "too many requests wait for the server", -1));
    }
    CompletableFuture<T> result = new CompletableFuture<>();
    pending.put(result, elapsedMillis.get() + TIMEOUT_MILLIS);
    BiConsumer<@Nullable T, @Nullable Throwable> end =
        (value, failure) -> {
          pending.remove(result);
          if (failure == null) {
            result.complete(value);
          } else {
            result.completeExceptionally(known(failure));
          }
        };
    boolean isOpen =
        execute(
            () -> {
              try {
                request.get().onComplete(done -> end.accept(done.result(), done.cause()));
              } catch (RuntimeException e) {
                end.accept(null, e);
              }
            });
    if (!isOpen) {
      end.accept(null, closed());
    }
    return result;
  }

  /** Fails the results that are overdue. */
  final void tick() {
    long now = elapsedMillis.addAndGet(TICK_MILLIS);
    pending.forEach(
        (result, deadline) -> {
          if (deadline < now && !result.isDone()) {
            result.completeExceptionally(new IOException("the server does not respond"));
          }
        });
  }

  /** Runs a task on the event loop, unless the client is closed; returns whether it will run. */
  @CanIgnoreReturnValue
  final synchronized boolean execute(Runnable task) {
    if (closing == null) {
      loop.runOnContext(any -> task.run());
    }
    return closing == null;
  }

  static IOException closed() {
    return new IOException("the client is closed");
  }

  /** Normalizes a failure: Vert.x has many exception classes for a broken connection. */
  static Throwable known(Throwable failure) {
    return failure instanceof IOException
            || failure instanceof AppendException
            || failure instanceof IllegalArgumentException
        ? failure
        : new IOException(failure.getMessage(), failure);
  }

  // ---- implemented separately for HTTP and gRPC

  abstract Future<AppendResult> send(String stream, List<NewEvent> events, long expectedVersion);

  abstract Future<AppendResult> sendDelete(String stream, long expectedVersion);

  abstract Future<Void> sendRetention(String stream, Retention retention);

  abstract Future<Retention> fetchRetention(String stream);

  abstract Future<List<Event>> fetch(Selection which, int most);

  /** Opens a connection that delivers existing events and then new ones. */
  abstract Future<EventConnection<?>> connect(Selection which);

  abstract Future<Void> sendSnapshot(String stream, long version, byte[] data);

  /**
   * Fetches an event stream's snapshot, and completes with null if there is none. The result is not
   * annotated as nullable, because javac could then not read this class in an application without
   * Vert.x.
   */
  abstract Future<StoredSnapshot> fetchSnapshot(String stream);

  abstract Future<Void> removeSnapshot(String stream);

  /** Ends subscriptions and closes all connections; requests under way fail. */
  @Override
  public final void close() {
    CompletableFuture<Void> closed = beginClosing();
    pending.keySet().forEach(result -> result.completeExceptionally(closed()));
    // A callback runs on the event loop, and so cannot wait for its end.
    if (!Context.isOnEventLoopThread()) {
      closed.join();
    }
  }

  private synchronized CompletableFuture<Void> beginClosing() {
    if (closing == null) {
      subscriptions.forEach(RemoteSubscription::complete);
      closing = vertx.close().toCompletionStage().toCompletableFuture();
    }
    return closing;
  }
}
