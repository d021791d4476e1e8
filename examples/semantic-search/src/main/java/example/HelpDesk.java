package example;

import dev.langchain4j.model.embedding.EmbeddingModel;
import java.util.List;
import java.util.Map;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.args.SortingOrder;
import redis.clients.jedis.json.Path2;
import redis.clients.jedis.search.FTCreateParams;
import redis.clients.jedis.search.FTSearchParams;
import redis.clients.jedis.search.IndexDataType;
import redis.clients.jedis.search.RediSearchUtil;
import redis.clients.jedis.search.schemafields.TagField;
import redis.clients.jedis.search.schemafields.VectorField;

/** Finds the articles that answer a question, by their meaning rather than their words. */
public final class HelpDesk {
  private static final String INDEX = "articles";
  private static final String PREFIX = "article:";

  /** An article that was found. Its similarity is 1 for the same meaning, and about 0 for none. */
  public record Answer(String id, String text, double similarity) {}

  private final UnifiedJedis redis;
  private final EmbeddingModel model;

  /** Creates the search index if it does not exist yet. */
  public HelpDesk(UnifiedJedis redis, EmbeddingModel model) {
    this.redis = redis;
    this.model = model;
    if (!redis.ftList().contains(INDEX)) {
      Map<String, Object> space =
          Map.of("TYPE", "FLOAT32", "DIM", model.dimension(), "DISTANCE_METRIC", "COSINE");
      redis.ftCreate(
          INDEX,
          FTCreateParams.createParams().on(IndexDataType.JSON).prefix(PREFIX),
          TagField.of("$.topic").as("topic"),
          new VectorField("$.embedding", VectorField.VectorAlgorithm.HNSW, space).as("embedding"));
    }
  }

  /** Adds an article, or replaces the one with this ID. The next question can find it. */
  public void publish(String id, String topic, String text) {
    Map<String, Object> article = Map.of("topic", topic, "text", text, "embedding", embed(text));
    redis.jsonSetWithEscape(PREFIX + id, Path2.ROOT_PATH, article);
  }

  /** Makes an article expire after the given number of seconds. */
  public void withdrawIn(String id, long seconds) {
    redis.expire(PREFIX + id, seconds);
  }

  /** Returns the three articles that best match the question, best first. */
  public List<Answer> ask(String question) {
    return nearest("*", question, new FTSearchParams());
  }

  /** Returns the three articles on the given topic that best match the question. */
  public List<Answer> ask(String question, String topic) {
    return nearest("@topic:{$topic}", question, new FTSearchParams().addParam("topic", topic));
  }

  private List<Answer> nearest(String filter, String question, FTSearchParams options) {
    options
        .addParam("question", RediSearchUtil.toByteArray(embed(question)))
        .returnFields("$.text", "distance")
        .sortBy("distance", SortingOrder.ASC)
        .dialect(2);
    String query = "(" + filter + ")=>[KNN 3 @embedding $question AS distance]";
    return redis.ftSearch(INDEX, query, options).getDocuments().stream()
        .map(
            hit ->
                new Answer(
                    hit.getId().substring(PREFIX.length()),
                    hit.getString("$.text"),
                    1 - Double.parseDouble(hit.getString("distance"))))
        .toList();
  }

  private float[] embed(String text) {
    return model.embed(text).content().vector();
  }
}
