package io.hydrion.server.http;

import io.hydrion.config.Settings;
import io.hydrion.security.acl.User;
import io.hydrion.security.acl.Users;
import io.hydrion.security.tls.Tls;
import io.hydrion.util.Bytes;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.util.Base64;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Decides which requests are served: they must have the password and must not come from pages of
 * other origins.
 */
public final class HttpAuthenticator {
  /** Paths that need no password, for monitoring. */
  private static final Set<String> PUBLIC = Set.of("/", "/health", "/ready", "/openapi.json");

  /** Matches the paths of the web console's files. */
  private static final Pattern CONSOLE_FILE = Pattern.compile("/console/[a-z-]+\\.(js|css|svg)");

  private static final String WRONG_PASSWORD = "WRONGPASS invalid or missing auth token";

  private static final String DEFAULT = "default";
  private static final String USER = HttpAuthenticator.class.getName();
  private static final String CREDENTIALS = Credentials.class.getName();

  private final Users users;
  private final BrowserPolicy browsers;

  HttpAuthenticator(Settings settings, Users users, Tls tls) {
    this.users = users;
    browsers = new BrowserPolicy(settings, tls);
  }

  /** Passes a request on to its route, or refuses it. The first handler of all requests. */
  void check(RoutingContext context) {
    HttpClientConnection connection = HttpClientConnection.of(context.request());
    connection.begin(context.request().version());
    context.addEndHandler(any -> connection.end(context.request()));
    PathCommand.requireEscaped(context.request().path(), context.request().query());
    if (browsers.answers(context)) {
      return;
    }
    if (!isPublic(context.request())) {
      Credentials given = credentials(context.request());
      context.put(USER, authenticate(context.request(), given));
      context.put(CREDENTIALS, given);
      if (!hasPassword(context)) {
        browsers.checkHost(context.request());
        BrowserPolicy.checkSource(context.request());
      }
      connection.memory().loggedIn();
    } else if (users.needLogin()) {
      connection.memory().renewDeadline();
    } else {
      browsers.checkHost(context.request());
      connection.memory().loggedIn();
    }
    context.next();
  }

  /**
   * Whether a request needs no password. The web console's files are public, because the console
   * prompts for the password itself.
   */
  static boolean isPublic(HttpServerRequest request) {
    String path = request.path();
    HttpMethod method = request.method();
    return (method.equals(HttpMethod.GET) || method.equals(HttpMethod.HEAD))
        && (PUBLIC.contains(path) || isConsoleFile(path));
  }

  /** Whether a raw request path looks like the path of a web console file. */
  public static boolean isConsoleFile(String path) {
    return path.startsWith("/console/") && CONSOLE_FILE.matcher(path).matches();
  }

  // ---- users

  /** The user that a request's commands run as. */
  public static User userOf(RoutingContext context) {
    return context.get(USER);
  }

  /** Like {@link #userOf}, but returns null before authentication and for public paths. */
  static @Nullable User findUser(RoutingContext context) {
    return context.get(USER);
  }

  /**
   * Whether a request has proved that it knows a password. A user without one accepts any token,
   * which a web page can make up.
   */
  public static boolean hasPassword(RoutingContext context) {
    return !userOf(context).rules().needsNoPassword() && credentialsOf(context) != null;
  }

  /**
   * Returns the credentials that a request logged in with, or null if it needed none or used a
   * client certificate.
   */
  static @Nullable Credentials credentialsOf(RoutingContext context) {
    return context.get(CREDENTIALS);
  }

  private User authenticate(HttpServerRequest request, @Nullable Credentials given) {
    List<String> names = HttpClientConnection.of(request).certifiedNames();
    if (given == null && !names.isEmpty()) {
      User certified = users.loginByCertificate(names, HttpClientConnection.of(request).address());
      if (certified != null) {
        return certified;
      }
    }
    if (given == null && !users.needLogin()) {
      return users.defaultUser();
    }
    String refusal = users.loginRefusal(HttpClientConnection.of(request).isSameMachine());
    if (given != null && refusal != null) {
      throw new HttpException(503, refusal);
    }
    User user = given == null ? null : login(given);
    if (user == null) {
      if (given != null) {
        String client = "addr=" + HttpClientConnection.of(request).address();
        users.refusedLogin(given.user, "HTTP", client);
      }
      throw new HttpException(401, WRONG_PASSWORD);
    }
    return user;
  }

  /**
   * Tries the password in both encodings. An HTTP header is decoded as one character per byte, and
   * curl sends UTF-8 while browsers send Latin-1.
   */
  private @Nullable User login(Credentials given) {
    User user = users.login(given.user, Bytes.utf8(given.password));
    return user != null ? user : users.login(given.user, Bytes.of(given.password));
  }

  /** Both parts have one character per byte. */
  record Credentials(String user, String password) {}

  /**
   * A request's credentials: a bearer token or {@code _token} for the default user, or Basic
   * authentication for any user.
   */
  static @Nullable Credentials credentials(HttpServerRequest request) {
    String header = request.getHeader("authorization");
    if (header == null) {
      String token = request.getParam("_token");
      return token == null ? null : new Credentials(DEFAULT, Bytes.string(Bytes.utf8(token)));
    } else if (header.regionMatches(true, 0, "Bearer ", 0, 7)) {
      return new Credentials(DEFAULT, header.substring(7).trim());
    } else if (header.regionMatches(true, 0, "Basic ", 0, 6)) {
      return basic(header.substring(6).trim());
    }
    return null;
  }

  private static @Nullable Credentials basic(String encoded) {
    try {
      String both = Bytes.string(Base64.getDecoder().decode(encoded));
      int colon = both.indexOf(':');
      String user = both.substring(0, Math.max(colon, 0));
      return colon < 0
          ? null
          : new Credentials(user.isEmpty() ? DEFAULT : user, both.substring(colon + 1));
    } catch (IllegalArgumentException e) {
      return null;
    }
  }
}
