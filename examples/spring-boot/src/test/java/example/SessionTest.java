package example;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.LocalDeployment;
import java.net.CookieManager;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;
import org.springframework.data.redis.core.StringRedisTemplate;

class SessionTest extends ShopTest {
  private final HttpClient browser =
      HttpClient.newBuilder().cookieHandler(new CookieManager()).build();

  @LocalServerPort int port;
  @Autowired StringRedisTemplate template;

  @AfterEach
  void closeBrowser() {
    browser.close();
  }

  private String addToCart() throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://localhost:" + port + "/cart"))
            .POST(HttpRequest.BodyPublishers.noBody())
            .build();
    return browser.send(request, HttpResponse.BodyHandlers.ofString()).body();
  }

  @Test
  void cart_isGoneAfterAnHour(LocalDeployment redis) throws Exception {
    assertThat(addToCart()).isEqualTo("1");
    assertThat(addToCart()).isEqualTo("2");
    assertThat(template.keys("spring:session:*")).hasSize(1);

    redis.advanceClock(Duration.ofHours(1));

    assertThat(template.keys("spring:session:*")).isEmpty();
  }
}
