package io.hydrion.server.http;

import io.vertx.ext.web.Router;
import java.util.List;

/** A group of paths that belong together. */
public interface Routes {
  /**
   * Adds the paths to an event loop's router; {@link HttpAuthenticator} has checked what reaches
   * them.
   */
  void mount(Router router);

  /** Its paths that get 405 for other methods. Any other path is taken for a command. */
  default List<String> reserved() {
    return List.of();
  }
}
