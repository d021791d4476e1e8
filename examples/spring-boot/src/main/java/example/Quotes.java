package example;

import java.util.UUID;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.stereotype.Service;

@Service
public class Quotes {
  /** Returns a quote ID for the article. The ID stays the same for as long as it is cached. */
  @Cacheable("quotes")
  public String quote(String article) {
    return article + "-" + UUID.randomUUID();
  }
}
