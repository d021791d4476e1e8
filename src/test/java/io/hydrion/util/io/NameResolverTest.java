package io.hydrion.util.io;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class NameResolverTest {
  private static final long NEVER = Long.MAX_VALUE;

  private final AtomicInteger lookups = new AtomicInteger();

  /**
   * The fake DNS answer for every name. Lookups hang until this future completes, and an empty
   * string means an unknown name.
   */
  private volatile CompletableFuture<String> answer = completedFuture("10.0.0.1");

  @AfterEach
  void endLookups() {
    answer.complete("");
  }

  private InetAddress[] lookUp(String host) throws UnknownHostException {
    lookups.incrementAndGet();
    String address = answer.join();
    if (address.isEmpty()) {
      throw new UnknownHostException(host);
    }
    return InetAddress.getAllByName(address);
  }

  private static String first(CompletableFuture<List<InetAddress>> found) throws IOException {
    return NameResolver.await(found, NEVER).getHostAddress();
  }

  @Test
  void lastKnownAddress_isUsedOnlyOnRequestAndWhenTheLookupFails() throws IOException {
    NameResolver names = new NameResolver(this::lookUp, NEVER);
    assertThat(first(names.resolveOrLastKnown("a"))).isEqualTo("10.0.0.1");
    answer = completedFuture("10.0.0.2");
    assertThat(first(names.resolveOrLastKnown("a"))).isEqualTo("10.0.0.2");

    answer = completedFuture("");
    assertThat(first(names.resolveOrLastKnown("a"))).isEqualTo("10.0.0.2");
    assertThatThrownBy(() -> first(names.resolve("a"))).isInstanceOf(UnknownHostException.class);
    assertThatThrownBy(() -> first(names.resolveOrLastKnown("b")))
        .isInstanceOf(UnknownHostException.class);
  }

  @Test
  void hangingLookup_isSharedAndOutlastsCallersThatGiveUp() throws IOException {
    NameResolver names = new NameResolver(this::lookUp, 0);
    first(names.resolve("a"));
    answer = new CompletableFuture<>();

    var waiting = names.resolve("a");
    assertThat(first(names.resolveOrLastKnown("a"))).isEqualTo("10.0.0.1");
    assertThatThrownBy(() -> NameResolver.await(names.resolve("a"), 0))
        .hasMessage("DNS does not answer");

    answer.complete("10.0.0.2");
    assertThat(first(waiting)).isEqualTo("10.0.0.2");
    assertThat(lookups).hasValue(2);
  }

  @Test
  void hangingLookups_areBounded_andHoldUpNoKnownNameOrAddress() throws IOException {
    NameResolver names = new NameResolver(this::lookUp, NEVER);
    first(names.resolve("known"));
    answer = new CompletableFuture<>();
    List<CompletableFuture<List<InetAddress>>> hanging = new ArrayList<>();
    for (int i = 0; i < NameResolver.LOOKUPS_MAX; i++) {
      hanging.add(names.resolve("host" + i));
    }

    assertThat(hanging).noneMatch(CompletableFuture::isDone);
    assertThat(names.resolve("further")).isCompletedExceptionally();
    assertThat(names.resolveOrLastKnown("known")).isCompleted();
    assertThat(names.resolve("10.0.0.3")).isCompleted();
    assertThat(names.resolve("[::1]")).isCompleted();

    answer.complete("10.0.0.2");
    first(hanging.getFirst());
    assertThat(first(names.resolve("further"))).isEqualTo("10.0.0.2");
  }
}
