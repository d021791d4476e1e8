// Tests Bucket4j's token buckets: consuming, rejecting and adding tokens, replacing the limits, and
// concurrent callers.
import io.github.bucket4j.BucketConfiguration;
import io.github.bucket4j.TokensInheritanceStrategy;
import io.github.bucket4j.redis.lettuce.Bucket4jLettuce;
import io.lettuce.core.RedisClient;
import java.time.Duration;

void main(String[] address) {
  var client = RedisClient.create("redis://" + address[0] + ":" + address[1]);
  var buckets = Bucket4jLettuce.casBasedBuilder(client).build();
  var bucket = buckets.builder().build("user".getBytes(), () -> tokens(10));

  show("consumed", bucket.tryConsume(7));
  show("refused", bucket.tryConsume(4));
  show("rest", bucket.tryConsumeAsMuchAsPossible());
  bucket.addTokens(5);
  show("added", bucket.getAvailableTokens());
  bucket.replaceConfiguration(tokens(20), TokensInheritanceStrategy.RESET);
  show("replaced", bucket.getAvailableTokens());

  var consumed = new AtomicInteger();
  try (var threads = Executors.newFixedThreadPool(4)) {
    for (int i = 0; i < 40; i++) {
      threads.submit(
          () -> {
            if (bucket.tryConsume(1)) consumed.incrementAndGet();
          });
    }
  }
  show("crowd", consumed);
  buckets.removeProxy("user".getBytes());
  show("removed", buckets.getProxyConfiguration("user".getBytes()).isEmpty());
  client.shutdown();
}

BucketConfiguration tokens(long count) {
  return BucketConfiguration.builder()
      .addLimit(limit -> limit.capacity(count).refillIntervally(count, Duration.ofDays(1)))
      .build();
}

void show(String name, Object value) {
  IO.println(name + "=" + value);
}
