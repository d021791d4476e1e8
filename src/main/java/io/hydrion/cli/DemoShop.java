package io.hydrion.cli;

import io.hydrion.tool.RespConnection;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.math.BigDecimal;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import java.util.UUID;

/** The sample data and the traffic of {@link Demo}: a small shop. Its data does not grow. */
final class DemoShop {
  private static final int USERS = 1200;
  private static final int PRODUCTS = 600;
  private static final int SESSIONS = 800;
  private static final int PAGES = 6000;
  private static final int IMAGES = 300;
  private static final int SALES = 50_000;
  private static final int ORDERS = 24;
  private static final int TICKS_PER_WAVE = 900;
  private static final int HOT_KEYS_SECONDS = 5;

  private static final List<String> COUNTRIES = List.of("US", "DE", "GB", "FR", "JP", "BR", "IN");
  private static final List<String> CITIES =
      List.of("Chicago", "Berlin", "London", "Paris", "Osaka", "São Paulo", "Mumbai");
  private static final List<String> CATEGORIES =
      List.of("kitchen", "garden", "books", "audio", "toys", "office");
  private static final List<String> COLORS = List.of("Red", "Blue", "Green", "Black", "White");
  private static final List<String> THINGS =
      List.of("kettle", "planter", "atlas", "speaker", "puzzle", "lamp");
  private static final List<String> PLANS = List.of("free", "plus", "business");
  private static final List<String> STEPS =
      List.of("OrderPlaced", "PaymentReceived", "OrderShipped", "OrderDelivered");

  private final SplittableRandom random = new SplittableRandom(1);
  private long ticks;
  private long events;

  /** Creates the demo shop's sample data. */
  void fill(RespConnection to) throws IOException {
    to.post("STORE.CREATE", "sessions", "MAXMEMORY", "8mb", "POLICY", "session", "TTL", 1800);
    to.post("STORE.CREATE", "pages", "MAXMEMORY", "2mb");
    to.post("STORE.CREATE", "images", "MAXMEMORY", "1mb", "ENGINE", "hybrid", "MAXDISK", "64mb");
    users(to);
    products(to);
    orders(to);
    otherTypes(to);
    sketches(to);
    series(to);
    tables(to);
    indexes(to);
    for (int i = 0; i < ORDERS; i++) {
      to.post("EVENT.RETAIN", "order-" + (1000 + i), "MAXCOUNT", 100);
    }
    for (int i = 0; i < 2 * ORDERS; i++) {
      order(to);
    }
    to.post("SELECT", "sessions");
    for (int i = 0; i < SESSIONS; i++) {
      session(to, i);
    }
    to.post("SELECT", "images");
    for (int i = 0; i < IMAGES; i++) {
      to.post("SET", "thumbnail:" + i, noise(random.nextInt(4000, 20_000)));
    }
    to.post("SELECT", "pages");
    for (int i = 0; i < PAGES * 2; i++) {
      page(to);
    }
    to.post("ACL", "SETUSER", "reports", "on", "nopass", "+@read", "~catalog:*");
    to.post("HOTKEYS", "START", "METRICS", 1, "CPU", "DURATION", HOT_KEYS_SECONDS);
    to.sync();
  }

  /** Reads a key as a user without permission, so that the demo has an ACL denial to show. */
  static void provokeAclDenial(RespConnection to) throws IOException {
    to.call("AUTH", "reports", "any");
    to.send("HGETALL", "user:1");
    to.flush();
    to.receive();
  }

  private void users(RespConnection to) throws IOException {
    for (int i = 0; i < USERS; i++) {
      String email = "user" + i + "@example.com";
      to.post("HSET", "user:" + i, "email", email, "country", of(COUNTRIES), "plan", of(PLANS));
      if (i % 4 == 0) {
        String cart = "cart:" + i;
        to.post("HSET", cart, "product:" + popular(PRODUCTS), 1, "product:" + popular(PRODUCTS), 2);
        to.post("EXPIRE", cart, random.nextInt(3600, 7 * 86_400));
      }
      if (i % 2 == 0) {
        to.post("HSETEX", "user:" + i, "EX", 86_400, "FIELDS", 1, "coupon", "WELCOME-" + i);
      }
    }
  }

  private void products(RespConnection to) throws IOException {
    for (int i = 0; i < PRODUCTS; i++) {
      String json =
          "{\"id\":%s,\"name\":\"%s\",\"category\":\"%s\",\"price\":%s}"
              .formatted(i, name(i), category(i), price(i));
      to.post("CACHE.SET", "catalog:product:" + i, json, "application/json");
      to.post("SET", "catalog:stock:" + i, random.nextInt(500));
      to.post("SADD", "catalog:category:" + category(i), i);
      to.post("ZADD", "ranking:bestsellers", 2000 / (i + 5), "product:" + i);
    }
  }

  /** Creates the sample orders as JSON documents. */
  private void orders(RespConnection to) throws IOException {
    for (int i = 0; i < ORDERS; i++) {
      List<String> items = new ArrayList<>();
      for (int left = 2 + popular(3); left > 0; left--) {
        int product = popular(PRODUCTS);
        items.add(
            "{\"product\":%s,\"name\":\"%s\",\"quantity\":%s,\"price\":%s}"
                .formatted(product, name(product), 1 + popular(3), price(product)));
      }
      String json =
          "{\"user\":%s,\"paid\":%s,\"coupon\":null,\"address\":{\"city\":\"%s\"},\"items\":[%s]}"
              .formatted(popular(USERS), i % 4 != 3, of(CITIES), String.join(",", items));
      to.post("JSON.SET", "order:" + (1000 + i), "$", json);
    }
  }

  private void sketches(RespConnection to) throws IOException {
    to.post("TOPK.RESERVE", "stats:top-searches", 5);
    to.post("CMS.INITBYDIM", "stats:search-counts", 500, 4);
    to.post("TDIGEST.CREATE", "stats:checkout-seconds");
    for (int i = 0; i < 500; i++) {
      String search = of(THINGS);
      to.post("TOPK.ADD", "stats:top-searches", search);
      to.post("CMS.INCRBY", "stats:search-counts", search, 1);
      to.post("TDIGEST.ADD", "stats:checkout-seconds", 20 + 40 * random.nextExponential());
      to.post("BF.ADD", "stats:newsletter-sent", "user" + i + "@example.com");
    }
  }

  /**
   * Creates sample time series for each country: the last day's order counts and latencies, and the
   * hourly p99 of the latency.
   */
  private void series(RespConnection to) throws IOException {
    long now = Instant.now().toEpochMilli();
    for (int zone = 0; zone < COUNTRIES.size(); zone++) {
      String country = COUNTRIES.get(zone);
      String orders = "metrics:{%s}:orders".formatted(country);
      String latency = "metrics:{%s}:latency".formatted(country);
      to.post("TS.CREATE", orders, "LABELS", "metric", "orders", "country", country);
      to.post("TS.CREATE", latency, "LABELS", "metric", "latency", "country", country);
      to.post("TS.CREATE", latency + ":p99", "LABELS", "metric", "p99", "country", country);
      to.post("TS.CREATERULE", latency, latency + ":p99", "AGGREGATION", "p99", 3_600_000);
      for (int minutes = -24 * 60; minutes < 0; minutes += 5) {
        long time = now + 60_000L * minutes;
        double load = 1.2 + Math.sin(2 * Math.PI * minutes / (24 * 60) + zone);
        double millis = 40 + 15 * load + 8 * random.nextExponential();
        long count = Math.round(load * random.nextDouble(16, 24));
        to.post("TS.MADD", orders, time, count, latency, time, Math.rint(10 * millis) / 10);
      }
    }
  }

  private void otherTypes(RespConnection to) throws IOException {
    to.post("HSET", "config:features", "new-checkout", "on", "dark-mode", "on", "reviews", "off");
    to.post("SET", "config:banner", "Free shipping until Sunday");
    to.post("GEOADD", "geo:warehouses", 13.4, 52.52, "Berlin", -87.63, 41.88, "Chicago");
    to.post("GEOADD", "geo:warehouses", 135.5, 34.69, "Osaka", -46.63, -23.55, "São Paulo");
    to.post("XGROUP", "CREATE", "stream:clicks", "analytics", "0", "MKSTREAM");
    for (int i = 0; i < 200; i++) {
      click(to, popular(USERS), popular(PRODUCTS));
      to.post("RPUSH", "queue:emails", "{\"user\":%s,\"template\":\"receipt\"}".formatted(i));
      to.post("SETBIT", "stats:active-users", random.nextInt(USERS), 1);
    }
    for (int hour = 0; hour < 24; hour++) {
      to.post("ARSET", "stats:orders-by-hour", hour, random.nextInt(20, 400));
    }
  }

  private void tables(RespConnection to) throws IOException {
    StringBuilder products = new StringBuilder("id,name,category,price\n");
    for (int i = 0; i < PRODUCTS; i++) {
      products.append("%s,%s,%s,%s\n".formatted(i, name(i), category(i), price(i)));
    }
    to.post("TABLE.LOAD", "products", "FORMAT", "CSV", products);
    StringBuilder sales = new StringBuilder("sold_on,product,category,city,quantity,price\n");
    LocalDate today = LocalDate.now(ZoneOffset.UTC);
    for (int i = 0; i < SALES; i++) {
      int product = popular(PRODUCTS);
      int quantity = 1 + popular(5);
      // Taking the smaller of two random numbers makes recent sale dates more likely.
      int daysAgo = Math.min(random.nextInt(90), random.nextInt(180));
      sales.append(today.minusDays(daysAgo)).append(',').append(product).append(',');
      sales.append(category(product)).append(',').append(of(CITIES)).append(',');
      sales.append(quantity).append(',');
      sales.append(price(product)).append('\n');
    }
    to.post("TABLE.LOAD", "sales", "FORMAT", "CSV", sales);
  }

  private static void indexes(RespConnection to) throws IOException {
    String users = "FT.CREATE users PREFIX 1 user: SCHEMA email TEXT country TAG plan TAG";
    String orders =
        "FT.CREATE orders ON JSON PREFIX 1 order: SCHEMA $.items[*].name AS item TEXT"
            + " $.address.city AS city TAG $.paid AS paid TAG $.user AS user NUMERIC";
    to.post((Object[]) users.split(" ", -1));
    to.post((Object[]) orders.split(" ", -1));
  }

  /** Sends one round of demo traffic. The volume rises and falls in a sine wave. */
  void tick(RespConnection to) throws IOException {
    double wave = Math.sin(2 * Math.PI * (double) (ticks++ % TICKS_PER_WAVE) / TICKS_PER_WAVE);
    long visits = Math.round(3 + 1.5 * wave + random.nextDouble(-1, 1));
    for (long i = 0; i < visits; i++) {
      int user = popular(USERS);
      int product = popular(PRODUCTS);
      to.post("SELECT", "pages");
      page(to);
      to.post("SELECT", "sessions");
      session(to, popular(SESSIONS));
      to.post("SELECT", 0);
      to.post("HGETALL", "user:" + user);
      to.post("MGET", "catalog:product:" + product, "catalog:stock:" + product);
      to.post("SET", "ratelimit:" + user, 1, "EX", 60);
      click(to, user, product);
    }
    if (ticks % 10 == 0) {
      order(to);
      to.post("ZINCRBY", "ranking:bestsellers", 1, "product:" + popular(PRODUCTS));
      to.post("LMOVE", "queue:emails", "queue:emails", "LEFT", "RIGHT");
      to.post("SELECT", "images");
      to.post("GET", "thumbnail:" + popular(IMAGES));
    }
    to.sync();
  }

  /** Reads a page from the cache, and puts it there after a miss. */
  private void page(RespConnection to) throws IOException {
    int number = popular(PAGES);
    int product = number % PRODUCTS;
    String key = "page:%s:%s".formatted(category(product), number);
    String review = "<li>Works as described, and arrived on time.</li>\n";
    String html = "<h1>%s</h1>\n<ul>\n%s</ul>\n".formatted(name(product), review.repeat(30));
    to.post("GET", key);
    to.post("SET", key, html, "NX", "EX", 3600);
  }

  private void session(RespConnection to, int user) throws IOException {
    String key = "session:" + HexFormat.of().toHexDigits(new SplittableRandom(user).nextLong());
    to.post("HGETALL", key);
    to.post("HSET", key, "user", user, "last-product", popular(PRODUCTS));
  }

  private static void click(RespConnection to, int user, int product) throws IOException {
    to.post("XADD", "stream:clicks", "MAXLEN", "~", 2000, "*", "user", user, "product", product);
    to.post("PFADD", "stats:visitors", user);
  }

  /** Appends and publishes the event for the next processing step of a sample order. */
  private void order(RespConnection to) throws IOException {
    long number = events++;
    int product = popular(PRODUCTS);
    String data = "{\"product\":%s,\"amount\":%s}".formatted(product, price(product));
    String step = STEPS.get((int) (number % STEPS.size()));
    long order = 1000 + number / STEPS.size() % ORDERS;
    UUID id = UUID.nameUUIDFromBytes(Bytes.utf8(Long.toString(number)));
    String metadata = "{\"correlationId\":\"checkout-%s\"}".formatted(number / STEPS.size());
    to.post("EVENT.APPEND", "order-" + order, data, "ID", id, "TYPE", step, "METADATA", metadata);
    to.post("PUBLISH", "orders:" + step, "{\"order\":%s,\"product\":%s}".formatted(order, product));
  }

  /** Returns a random number below {@code bound}, heavily skewed towards low values. */
  private int popular(int bound) {
    return (int) (bound * Math.pow(random.nextDouble(), 3));
  }

  private String of(List<String> choices) {
    return choices.get(popular(choices.size()));
  }

  private byte[] noise(int length) {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    return bytes;
  }

  private static String name(int product) {
    return COLORS.get(product % COLORS.size()) + " " + THINGS.get(product % THINGS.size());
  }

  private static String category(int product) {
    return CATEGORIES.get(product % CATEGORIES.size());
  }

  private static BigDecimal price(int product) {
    return BigDecimal.valueOf(499 + product * 37L % 120 * 100, 2);
  }
}
