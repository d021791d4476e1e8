package example;

import java.util.UUID;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.stereotype.Service;

@Service
public class Quotes {
  /** The number of an offer, which holds for as long as the cache has it. */
  @Cacheable("quotes")
  public String quote(String article) {
    return article + "-" + UUID.randomUUID();
  }
}
