package io.hydrion.server.http;

import static io.hydrion.config.Directives.HTTP_CORS_ORIGIN;

import io.hydrion.acl.User;
import io.hydrion.acl.Users;
import io.hydrion.config.Settings;
import io.hydrion.session.AdmissionControl;
import io.hydrion.util.Bytes;
import io.netty.util.NetUtil;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.core.net.HostAndPort;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides which requests are served: they must have the password and must not come from pages of
 * other origins.
 */
public final class HttpAuthenticator {
  /** Paths that need no password, for monitoring. */
  private static final Set<String> PUBLIC = Set.of("/", "/health", "/ready", "/openapi.json");

  private static final String WRONG_PASSWORD = "WRONGPASS invalid or missing auth token";

  private static final String FOREIGN_PAGE =
      "DENIED pages of other origins may not use this server: see http-cors-origin";

  private static final String FOREIGN_HOST =
      "DENIED Hydrion is running in protected mode: without a password, address it as localhost or"
          + " by its IP address";

  private static final String DEFAULT = "default";
  private static final String USER = HttpAuthenticator.class.getName();

  private final Settings settings;
  private final Users users;
  private final AdmissionControl admission;

  HttpAuthenticator(Settings settings, Users users, AdmissionControl admission) {
    this.settings = settings;
    this.users = users;
    this.admission = admission;
  }

  /** Passes a request on to its route, or refuses it. The first handler of all requests. */
  void check(RoutingContext context) {
    HttpClientConnection connection = HttpClientConnection.of(context.request());
    connection.begin(context.request().version());
    context.addEndHandler(any -> connection.end(context.request()));
    String query = context.request().query();
    if (query != null) {
      var unused = PathCommand.decode(query, true); // refuses malformed escapes
    }
    if (!answersBrowser(context)) {
      if (!isPublic(context.request())) {
        context.put(USER, authenticate(context.request()));
        connection.memory().loggedIn();
      } else if (users.needLogin()) {
        connection.memory().renewDeadline();
      } else {
        connection.memory().loggedIn();
      }
      context.next();
    }
  }

  /** The page for browsers asks for the password itself. */
  private static boolean isPublic(HttpServerRequest request) {
    String path = request.path();
    HttpMethod method = request.method();
    return (method.equals(HttpMethod.GET) || method.equals(HttpMethod.HEAD))
        && PUBLIC.contains(path);
  }

  // ---- users

  /** The user that a request's commands run as. */
  public static User userOf(RoutingContext context) {
    return context.get(USER);
  }

  private User authenticate(HttpServerRequest request) {
    Credentials given = credentials(request);
    if (given == null && !users.needLogin()) {
      return users.defaultUser();
    }
    User user = given == null ? null : login(given);
    if (user == null) {
      if (given != null) {
        String client = "addr=" + request.remoteAddress();
        users.refusedLogin(given.user, "HTTP", client);
      }
      throw new HttpException(401, WRONG_PASSWORD);
    }
    return user;
  }

  /** A header has a character for each byte: curl sends UTF-8 in it, and browsers Latin-1. */
  private @Nullable User login(Credentials given) {
    User user = users.login(given.user, Bytes.utf8(given.password));
    return user != null ? user : users.login(given.user, Bytes.of(given.password));
  }

  private record Credentials(String user, String password) {}

  /**
   * A request's credentials: a bearer token or {@code _token} for the default user, or Basic
   * authentication for any user.
   */
  private static @Nullable Credentials credentials(HttpServerRequest request) {
    String header = request.getHeader("authorization");
    if (header == null) {
      String token = request.getParam("_token");
      return token == null ? null : new Credentials(DEFAULT, token);
    } else if (header.regionMatches(true, 0, "Bearer ", 0, 7)) {
      return new Credentials(DEFAULT, header.substring(7).trim());
    } else if (header.regionMatches(true, 0, "Basic ", 0, 6)) {
      return basic(header.substring(6).trim());
    }
    return null;
  }

  private static @Nullable Credentials basic(String encoded) {
    try {
      String both = new String(Base64.getDecoder().decode(encoded), StandardCharsets.UTF_8);
      int colon = both.indexOf(':');
      String user = both.substring(0, Math.max(colon, 0));
      return colon < 0
          ? null
          : new Credentials(user.isEmpty() ? DEFAULT : user, both.substring(colon + 1));
    } catch (IllegalArgumentException e) {
      return null;
    }
  }

  // ---- browsers

  /**
   * Rejects browser requests from foreign origins, which could otherwise reach a server on the
   * user's machine, and answers CORS preflight requests.
   */
  private boolean answersBrowser(RoutingContext context) {
    HttpServerRequest request = context.request();
    String origin = request.getHeader("origin");
    HostAndPort host = request.authority();
    if (admission.isProtected() && host != null && !isLocalName(host.host())) {
      throw new HttpException(403, FOREIGN_HOST); // a page may point its own name to this machine
    }
    boolean isAllowed = origin != null && isAllowed(origin);
    if (!isAllowed && isForeign(origin, host, request.getHeader("sec-fetch-site"))) {
      throw new HttpException(403, FOREIGN_PAGE);
    }
    HttpServerResponse response = context.response();
    if (isAllowed) {
      response.putHeader("access-control-allow-origin", origin).putHeader("vary", "origin");
      response.putHeader("access-control-expose-headers", "x-ttl");
    }
    if (!request.method().equals(HttpMethod.OPTIONS)) {
      return false;
    }
    if (isAllowed) {
      String headers = request.getHeader("access-control-request-headers");
      response
          .putHeader("access-control-allow-methods", "GET, HEAD, POST, PUT, DELETE")
          .putHeader("access-control-allow-headers", headers == null ? "authorization" : headers)
          .putHeader("access-control-max-age", "600");
    }
    response.setStatusCode(204).end();
    return true;
  }

  private static boolean isForeign(
      @Nullable String origin, @Nullable HostAndPort host, @Nullable String site) {
    if (site != null) {
      return site.equals("cross-site") || site.equals("same-site");
    }
    return origin != null && (host == null || !origin.endsWith("://" + host));
  }

  private boolean isAllowed(String origin) {
    String allowed = settings.get(HTTP_CORS_ORIGIN);
    return allowed.equals("*")
        || (!allowed.isEmpty() && Arrays.asList(allowed.split(" ")).contains(origin));
  }

  private static boolean isLocalName(String host) {
    return host.equalsIgnoreCase("localhost")
        || NetUtil.isValidIpV4Address(host)
        || NetUtil.isValidIpV6Address(host);
  }
}
