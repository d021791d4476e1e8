package io.hydrion.server.http;

import io.vertx.ext.web.Router;

/** A group of paths that belong together. */
public interface Routes {
  /**
   * Adds the paths to an event loop's router; {@link HttpAuthenticator} has checked what reaches
   * them.
   */
  void mount(Router router);
}
