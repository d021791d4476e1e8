package io.hydrion.server.http;

import io.vertx.ext.web.Router;
import java.util.List;

/** A group of related HTTP routes. */
public interface Routes {
  /**
   * Adds the routes to an event loop's router. Requests reach them only after passing {@link
   * HttpAuthenticator}.
   */
  void mount(Router router);

  /**
   * Returns the paths that respond with 405 to unsupported HTTP methods. Any other unmatched path
   * is interpreted as a command.
   */
  default List<String> reserved() {
    return List.of();
  }
}
