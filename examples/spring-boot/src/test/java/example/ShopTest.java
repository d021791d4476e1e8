package example;

import io.hydrion.junit.HydrionTest;
import org.springframework.boot.test.context.SpringBootTest;

/**
 * The base class of the shop tests. Its subclasses share one application context, and therefore one
 * server.
 */
@SpringBootTest(webEnvironment = SpringBootTest.WebEnvironment.RANDOM_PORT)
@HydrionTest({"maxmemory 64mb", "requirepass \"open sesame\""})
abstract class ShopTest {}
