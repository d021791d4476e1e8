package io.hydrion.testing;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.net.spi.InetAddressResolver;
import java.net.spi.InetAddressResolverProvider;
import java.security.Security;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/**
 * A DNS zone whose names all stand for 127.0.0.1, and whose server can stop answering. It is part
 * of the JVM's resolver, so it also sees the lookups of libraries.
 */
public final class TestDns implements AutoCloseable {
  private static final AtomicInteger COUNT = new AtomicInteger();
  private static final Map<String, TestDns> ZONES = new ConcurrentHashMap<>();

  private final String zone = "zone" + COUNT.incrementAndGet() + ".test";
  private final Set<String> threads = ConcurrentHashMap.newKeySet();
  private final CompletableFuture<Void> closed = new CompletableFuture<>();
  private final CompletableFuture<Void> firstHang = new CompletableFuture<>();
  private volatile boolean hangs;

  public TestDns() {
    ZONES.put(zone, this);
  }

  /** The full name of a host in this zone. */
  public String name(String host) {
    return host + '.' + zone;
  }

  /** Makes all further lookups hang until {@link #close}. */
  public void hang() {
    hangs = true;
  }

  /** Waits until a lookup hangs. */
  public void awaitHangingLookup() throws Exception {
    firstHang.get();
  }

  /** The names of the threads that have looked up a name of this zone. */
  public Set<String> threads() {
    return Set.copyOf(threads);
  }

  private InetAddress lookUp(String name) throws UnknownHostException {
    threads.add(Thread.currentThread().getName());
    if (hangs) {
      firstHang.complete(null);
      closed.join();
    }
    if (closed.isDone()) {
      throw new UnknownHostException(name);
    }
    return InetAddress.getByAddress(name, new byte[] {127, 0, 0, 1});
  }

  @Override
  public void close() {
    closed.complete(null);
  }

  /** Resolves the names of the test DNS zones, and delegates all others to the JDK's resolver. */
  public static final class Provider extends InetAddressResolverProvider {
    @Override
    public String name() {
      return "TestDns";
    }

    @Override
    public InetAddressResolver get(Configuration configuration) {
      // Disable the JDK's DNS cache, which would hide an outage for 30 seconds. The JDK reads the
      // property after its first lookup.
      Security.setProperty("networkaddress.cache.ttl", "0");
      InetAddressResolver builtIn = configuration.builtinResolver();
      return new InetAddressResolver() {
        @Override
        public Stream<InetAddress> lookupByName(String name, LookupPolicy policy)
            throws UnknownHostException {
          TestDns dns = ZONES.get(name.substring(name.indexOf('.') + 1));
          return dns == null ? builtIn.lookupByName(name, policy) : Stream.of(dns.lookUp(name));
        }

        @Override
        public String lookupByAddress(byte[] address) throws UnknownHostException {
          return builtIn.lookupByAddress(address);
        }
      };
    }
  }
}
