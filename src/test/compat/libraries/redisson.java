// Tests Redisson's locks, semaphores, maps with expiring entries, delayed queues, rate limiters,
// buckets and latches.
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RateType;
import org.redisson.client.codec.IntegerCodec;
import org.redisson.client.codec.StringCodec;
import org.redisson.codec.CompositeCodec;
import org.redisson.config.Config;

void main(String[] address) throws Exception {
  var config = new Config();
  config.useSingleServer().setAddress("redis://" + address[0] + ":" + address[1]);
  var redisson = Redisson.create(config);

  var lock = redisson.getLock("lock");
  lock.lock();
  show("reentrant", lock.tryLock());
  show("holds", lock.getHoldCount());
  show("refused", inThread(() -> lock.tryLock()));
  lock.unlock();
  lock.unlock();
  show("released", inThread(() -> lock.tryLock()));
  lock.forceUnlock();
  var sum = new int[1];
  try (var threads = Executors.newFixedThreadPool(4)) {
    for (int i = 1; i <= 20; i++) {
      int n = i;
      threads.submit(
          () -> {
            lock.lock(30, TimeUnit.SECONDS);
            sum[0] += n;
            lock.unlock();
          });
    }
  }
  show("sum under the lock", sum[0]);

  var readWrite = redisson.getReadWriteLock("readWrite");
  readWrite.readLock().lock();
  show("second reader", inThread(() -> readWrite.readLock().tryLock()));
  show("writer", inThread(() -> readWrite.writeLock().tryLock()));
  var fair = redisson.getFairLock("fair");
  show("fair", fair.tryLock(1, 30, TimeUnit.SECONDS));

  var semaphore = redisson.getSemaphore("semaphore");
  semaphore.trySetPermits(3);
  semaphore.acquire(2);
  show("permits", semaphore.tryAcquire(2) + " " + semaphore.availablePermits());
  semaphore.release();
  show("permits again", semaphore.tryAcquire(2));
  var leased = redisson.getPermitExpirableSemaphore("leased");
  leased.trySetPermits(1);
  leased.acquire(50, TimeUnit.MILLISECONDS);
  show("permit after a lease", leased.tryAcquire(10, 30, TimeUnit.SECONDS) != null);

  var numbers = new CompositeCodec(StringCodec.INSTANCE, IntegerCodec.INSTANCE);
  var map = redisson.<String, Integer>getMap("map", numbers);
  show("put", map.put("a", 1) + " " + map.put("a", 2) + " " + map.putIfAbsent("a", 3));
  show("replace", map.replace("a", 2, 4) + " " + map.replace("a", 2, 5));
  show("merge", map.merge("a", 10, Integer::sum) + " " + map.addAndGet("a", 5));
  show("remove", map.remove("a", 1) + " " + map.remove("a"));
  var mapCache = redisson.<String, Integer>getMapCache("mapCache");
  mapCache.put("short", 1, 50, TimeUnit.MILLISECONDS);
  mapCache.put("long", 2, 1, TimeUnit.HOURS, 1, TimeUnit.HOURS);
  while (mapCache.get("short") != null) {}
  show("entries", mapCache.get("short") + " " + mapCache.get("long") + " " + mapCache.readAllMap());

  var queue = redisson.<String>getBlockingQueue("queue");
  var delayed = redisson.getDelayedQueue(queue);
  delayed.offer("later", 1000, TimeUnit.MILLISECONDS);
  delayed.offer("late", 100, TimeUnit.MILLISECONDS);
  show("delayed", delayed.size() + " " + delayed.contains("late"));
  show("arrived", queue.poll(30, TimeUnit.SECONDS) + " " + queue.poll(30, TimeUnit.SECONDS));
  delayed.destroy();

  var limiter = redisson.getRateLimiter("limiter");
  show("rate", limiter.trySetRate(RateType.OVERALL, 3, Duration.ofHours(1)));
  show("permitted", limiter.tryAcquire(2) + " " + limiter.tryAcquire(2));
  show("left", limiter.availablePermits());

  var bucket = redisson.<String>getBucket("bucket");
  bucket.set("a");
  show("compared", bucket.compareAndSet("b", "c") + " " + bucket.compareAndSet("a", "d"));
  show("bucket", bucket.get());
  var latch = redisson.getCountDownLatch("latch");
  latch.trySetCount(2);
  inThread(
      () -> {
        latch.countDown();
        latch.countDown();
        return null;
      });
  show("latch", latch.await(30, TimeUnit.SECONDS));
  redisson.shutdown();
}

Object inThread(Callable<?> task) throws Exception {
  try (var threads = Executors.newSingleThreadExecutor()) {
    return threads.submit(task).get();
  }
}

void show(String name, Object value) {
  IO.println(name + "=" + value);
}
