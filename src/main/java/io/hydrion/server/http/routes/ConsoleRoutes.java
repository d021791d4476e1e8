package io.hydrion.server.http.routes;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.server.http.HttpAuthenticator;
import io.hydrion.server.http.HttpClientConnection;
import io.hydrion.server.http.Responses;
import io.hydrion.server.http.Routes;
import io.hydrion.server.vertx.VertxInternals;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Serves the web console's static files. They contain no data: the page fetches data by running
 * commands as the logged-in user.
 */
public final class ConsoleRoutes implements Routes {
  /*
   * The JavaScript modules are served as written, and their libraries come as WebJars, so
   * contributors need no second toolchain.
   *
   * The console has no session: browsers send a cookie to every port of the host, and write
   * sessionStorage to disk.
   */

  /**
   * The console's Content-Security-Policy. It does not allow {@code 'self'} for scripts and styles,
   * because clients can store such files under /cache.
   */
  private static final String POLICY =
      "default-src 'none'; script-src 'nonce-{nonce}'; style-src 'nonce-{nonce}'; img-src 'self';"
          + " connect-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'none';"
          + " require-trusted-types-for 'script'; trusted-types 'none'";

  private static final String PREACT = "META-INF/resources/webjars/preact/10.28.0/";
  private static final String UPLOT = "META-INF/resources/webjars/uplot/1.6.30/";
  private static final String CODEMIRROR = "META-INF/resources/webjars/codemirror/5.65.16/";

  /**
   * The paths of third-party files within their WebJars, whose versions are in pom.xml. Hydrion's
   * library artifact includes only the files listed in release/library/pom.xml.
   */
  private static final Map<String, String> LIBRARIES =
      Map.ofEntries(
          Map.entry("preact.js", PREACT + "dist/preact.mjs"),
          Map.entry("preact-hooks.js", PREACT + "hooks/dist/hooks.mjs"),
          Map.entry("htm.js", "META-INF/resources/_static/htm/3.1.1/dist/htm.mjs"),
          Map.entry("uplot.js", UPLOT + "dist/uPlot.esm.js"),
          Map.entry("uplot.css", UPLOT + "dist/uPlot.min.css"),
          Map.entry("codemirror.js", CODEMIRROR + "lib/codemirror.js"),
          Map.entry("codemirror.css", CODEMIRROR + "lib/codemirror.css"),
          Map.entry("codemirror-sql.js", CODEMIRROR + "mode/sql/sql.js"),
          Map.entry("codemirror-json.js", CODEMIRROR + "mode/javascript/javascript.js"),
          Map.entry("codemirror-brackets.js", CODEMIRROR + "addon/edit/matchbrackets.js"),
          Map.entry("codemirror-placeholder.js", CODEMIRROR + "addon/display/placeholder.js"),
          Map.entry("codemirror-runmode.js", CODEMIRROR + "addon/runmode/runmode.js"));

  private static final Map<String, String> TYPES =
      Map.of("js", "text/javascript", "css", "text/css", "svg", "image/svg+xml");

  /** The console's files by name, loaded on first request and shared by all responses. */
  private static final Map<String, Content> FILES = new ConcurrentHashMap<>();

  private static final class Content {
    final byte[] bytes;
    final String tag;

    Content(byte[] bytes) {
      this.bytes = bytes;
      tag = "\"" + UUID.nameUUIDFromBytes(bytes) + "\"";
    }
  }

  @Override
  public void mount(Router router) {
    router.get("/").method(HttpMethod.HEAD).handler(ConsoleRoutes::page);
    router.get("/console/*").method(HttpMethod.HEAD).handler(ConsoleRoutes::file);
  }

  private static void page(RoutingContext context) {
    String nonce = UUID.randomUUID().toString();
    String page = new String(content("index.html").bytes, UTF_8);
    respond(context, "text/html")
        .putHeader("content-security-policy", POLICY.replace("{nonce}", nonce))
        .putHeader("cross-origin-opener-policy", "same-origin")
        .putHeader("referrer-policy", "same-origin")
        .putHeader("cache-control", "no-store");
    Responses.end(context.request(), Buffer.buffer(page.replace("{nonce}", nonce)));
  }

  private static void file(RoutingContext context) {
    String path = context.request().path();
    if (!HttpAuthenticator.isConsoleFile(path)) {
      throw new HttpException(404);
    }
    Content content = content(path.substring(path.lastIndexOf('/') + 1));
    HttpServerResponse response =
        respond(context, TYPES.getOrDefault(path.substring(path.indexOf('.') + 1), "text/plain"))
            .putHeader("cache-control", "no-cache")
            .putHeader("etag", content.tag);
    if (content.tag.equals(context.request().getHeader("if-none-match"))) {
      response.setStatusCode(304).end();
    } else {
      Responses.end(context.request(), VertxInternals.wrap(content.bytes));
    }
  }

  private static HttpServerResponse respond(RoutingContext context, String type) {
    // The console normally sends its client name in a header, but cannot do so when the browser
    // loads its static files.
    HttpClientConnection.of(context.request()).setName("hydrion-console");
    return context
        .response()
        .putHeader("content-type", type + "; charset=utf-8")
        .putHeader("x-content-type-options", "nosniff");
  }

  private static Content content(String name) {
    Content content = FILES.computeIfAbsent(name, ConsoleRoutes::read);
    if (content == null) {
      throw new HttpException(404);
    }
    return content;
  }

  private static @Nullable Content read(String name) {
    String library = LIBRARIES.get(name);
    // On the module path, only the class loader finds the resources of another jar.
    try (InputStream in =
        library == null
            ? ConsoleRoutes.class.getResourceAsStream("console/" + name)
            : ConsoleRoutes.class.getClassLoader().getResourceAsStream(library)) {
      return in == null ? null : new Content(in.readAllBytes());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
