package io.hydrion.util.io;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.netty.resolver.AddressResolver;
import io.netty.resolver.AddressResolverGroup;
import io.netty.resolver.InetNameResolver;
import io.netty.util.NetUtil;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Promise;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Function;

/**
 * Resolves host names without blocking the caller. The JDK's lookup blocks for as long as DNS does
 * not answer, and cannot be interrupted. So each one runs on a thread of its own, and all who ask
 * for that name meanwhile share it. IP addresses need no lookup. Thread-safe.
 */
public final class NameResolver {
  /*
   * Netty's DNS client would not block, but it ignores the system's other sources of names, such as
   * those in nsswitch.conf.
   */

  /** How many names may be looked up at once. The lookup of any further name fails at once. */
  static final int LOOKUPS_MAX = 64;

  /** For how many names the last known addresses are kept. */
  static final int NAMES_MAX = 4096;

  /** The timeout after which a DNS lookup fails for all its waiters. */
  private static final long LOOKUP_MILLIS_MAX = 30_000;

  /** The resolver of all servers in this process. */
  public static final NameResolver SYSTEM = new NameResolver(InetAddress::getAllByName, 100);

  /** A blocking DNS lookup. */
  @FunctionalInterface
  interface Dns {
    InetAddress[] lookUp(String host) throws UnknownHostException;
  }

  /**
   * A DNS lookup in progress.
   *
   * @param promptAnswer completes like {@code answer}, but fails early if the lookup is slow
   */
  private record Lookup(
      CompletableFuture<List<InetAddress>> answer,
      CompletableFuture<List<InetAddress>> promptAnswer) {}

  private final Dns dns;
  private final long slowMillis;

  /** The DNS lookups in progress, by host name. Guarded by this. */
  private final Map<String, Lookup> lookups = new HashMap<>();

  /**
   * The last known addresses of each host, ordered by the time of the last DNS answer. Guarded by
   * this.
   */
  private final SequencedMap<String, List<InetAddress>> lastKnown = new LinkedHashMap<>();

  /**
   * @param slowMillis how long a lookup may take before the last known addresses are used
   */
  NameResolver(Dns dns, long slowMillis) {
    this.dns = dns;
    this.slowMillis = slowMillis;
  }

  /** The current addresses of a host; at least one. */
  public CompletableFuture<List<InetAddress>> resolve(String host) {
    return isAddress(host) ? parse(host) : lookUp(host).answer.copy();
  }

  /**
   * The current addresses of a host, or the last known ones if the lookup fails or is slow. Another
   * server may have those by now, so the caller must check whom it has reached.
   */
  public CompletableFuture<List<InetAddress>> resolveOrLastKnown(String host) {
    if (isAddress(host)) {
      return parse(host);
    }
    Lookup lookup = lookUp(host);
    return lookup.promptAnswer.exceptionallyCompose(failure -> lastKnownOr(host, lookup.answer));
  }

  private synchronized CompletableFuture<List<InetAddress>> lastKnownOr(
      String host, CompletableFuture<List<InetAddress>> answer) {
    List<InetAddress> known = lastKnown.get(host);
    return known == null ? answer : CompletableFuture.completedFuture(known);
  }

  /** Blocks until a DNS lookup completes, and returns its first address. */
  public static InetAddress await(CompletableFuture<List<InetAddress>> answer, long timeoutMillis)
      throws IOException {
    try {
      return answer.orTimeout(timeoutMillis, MILLISECONDS).join().getFirst();
    } catch (CompletionException e) {
      throw e.getCause() instanceof IOException cause
          ? cause
          : new IOException("DNS does not answer", e.getCause());
    }
  }

  private static boolean isAddress(String host) {
    return NetUtil.isValidIpV4Address(host) || NetUtil.isValidIpV6Address(host);
  }

  private static CompletableFuture<List<InetAddress>> parse(String address) {
    try {
      return CompletableFuture.completedFuture(List.of(InetAddress.getAllByName(address)));
    } catch (UnknownHostException e) { // the IPv6 address has an unknown %interface suffix
      return CompletableFuture.failedFuture(e);
    }
  }

  private synchronized Lookup lookUp(String host) {
    Lookup running = lookups.get(host);
    if (running != null) {
      return running;
    }
    CompletableFuture<List<InetAddress>> answer = new CompletableFuture<>();
    Lookup lookup =
        new Lookup(
            answer.orTimeout(LOOKUP_MILLIS_MAX, MILLISECONDS),
            answer.copy().orTimeout(slowMillis, MILLISECONDS));
    if (lookups.size() < LOOKUPS_MAX) {
      // Use a platform thread, because a DNS lookup on a virtual thread would block its carrier.
      Thread.ofPlatform().daemon().name("hydrion-dns").start(() -> run(host, answer));
      lookups.put(host, lookup);
    } else {
      answer.completeExceptionally(new UnknownHostException(host + ": too many DNS lookups"));
    }
    return lookup;
  }

  private void run(String host, CompletableFuture<List<InetAddress>> answer) {
    try {
      List<InetAddress> found = List.of(dns.lookUp(host));
      end(host, found);
      answer.complete(found);
    } catch (UnknownHostException | RuntimeException e) {
      end(host, List.of());
      answer.completeExceptionally(e);
    }
  }

  private synchronized void end(String host, List<InetAddress> found) {
    lookups.remove(host);
    if (!found.isEmpty()) {
      lastKnown.putLast(host, found);
      if (lastKnown.size() > NAMES_MAX) {
        lastKnown.pollFirstEntry();
      }
    }
  }

  /**
   * Offers {@link #resolveOrLastKnown} to Netty, whose default resolver blocks the event loop.
   *
   * @param timeoutMillis how long a connection waits for a name without a known address
   */
  public AddressResolverGroup<InetSocketAddress> forNetty(long timeoutMillis) {
    return new AddressResolverGroup<>() {
      @Override
      protected AddressResolver<InetSocketAddress> newResolver(EventExecutor loop) {
        return new InetNameResolver(loop) {
          @Override
          protected void doResolve(String host, Promise<InetAddress> promise) {
            complete(host, promise, List::getFirst);
          }

          @Override
          protected void doResolveAll(String host, Promise<List<InetAddress>> promise) {
            complete(host, promise, all -> all);
          }

          private <T> void complete(
              String host, Promise<T> promise, Function<List<InetAddress>, T> choice) {
            resolveOrLastKnown(host)
                .orTimeout(timeoutMillis, MILLISECONDS)
                .whenCompleteAsync( // the DNS result is dropped if the event loop has shut down
                    (found, failure) -> {
                      if (failure == null) {
                        promise.trySuccess(choice.apply(found));
                      } else {
                        promise.tryFailure(failure);
                      }
                    },
                    loop);
          }
        }.asAddressResolver();
      }
    };
  }
}
