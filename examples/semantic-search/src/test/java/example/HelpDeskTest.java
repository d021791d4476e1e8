package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.langchain4j.model.embedding.EmbeddingModel;
import dev.langchain4j.model.embedding.onnx.allminilml6v2q.AllMiniLmL6V2QuantizedEmbeddingModel;
import example.HelpDesk.Answer;
import io.hydrion.Hydrion;
import io.hydrion.LocalDeployment;
import io.hydrion.junit.HydrionTest;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.RedisClient;

@HydrionTest
class HelpDeskTest {
  /** The embedding model, which is bundled in a jar and runs in this process. */
  private static final EmbeddingModel MODEL = new AllMiniLmL6V2QuantizedEmbeddingModel();

  private RedisClient redis;
  private HelpDesk desk;

  @BeforeEach
  void publish(Hydrion server) {
    redis = RedisClient.create("127.0.0.1", server.port());
    desk = new HelpDesk(redis, MODEL);
    desk.publish("password", "account", "Reset a forgotten password on the login page.");
    desk.publish("closing", "account", "Close your account in the settings.");
    desk.publish("refund", "orders", "We refund returned items within a week.");
    desk.publish("tracking", "orders", "Track the delivery of your parcel online.");
  }

  @AfterEach
  void disconnect() {
    redis.close();
  }

  @Test
  void question_findsAnArticleWithOtherWords() {
    assertEquals("refund", desk.ask("How do I get my money back?").getFirst().id());
    assertEquals("password", desk.ask("I cannot sign in").getFirst().id());
    assertEquals(
        "Track the delivery of your parcel online.",
        desk.ask("Where is my package?").getFirst().text());
  }

  @Test
  void unrelatedQuestion_hasNoCloseAnswer() {
    assertTrue(desk.ask("Where is my package?").getFirst().similarity() > 0.4);
    assertTrue(desk.ask("Why do cats purr?").getFirst().similarity() < 0.2);
  }

  @Test
  void topic_narrowsTheSearch() {
    List<Answer> answers = desk.ask("I cannot sign in", "orders");

    assertEquals(List.of("refund", "tracking"), answers.stream().map(Answer::id).sorted().toList());
  }

  @Test
  void notice_isFoundUntilItExpires(LocalDeployment deployment) {
    desk.publish("strike", "orders", "Deliveries are delayed today because of a postal strike.");
    desk.withdrawIn("strike", 3600);
    assertEquals("strike", desk.ask("Why is the mail late?").getFirst().id());

    deployment.advanceClock(Duration.ofHours(2));

    assertEquals("tracking", desk.ask("Why is the mail late?").getFirst().id());
  }
}
