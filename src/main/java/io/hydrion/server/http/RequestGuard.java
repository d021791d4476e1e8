package io.hydrion.server.http;

import static io.hydrion.config.Directives.LOGFILE_FORMAT;

import io.hydrion.config.value.LogFormat;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.metrics.UserStats;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Usage;
import io.hydrion.security.acl.User;
import io.hydrion.security.acl.Users;
import io.hydrion.security.audit.Actor;
import io.hydrion.security.audit.LogTags;
import io.hydrion.security.audit.RequestIds;
import io.hydrion.security.limits.Logins;
import io.hydrion.security.limits.RateLimiter;
import io.hydrion.server.http.HttpAuthenticator.Credentials;
import io.hydrion.util.Bytes;
import io.vertx.core.Handler;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.util.HexFormat;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Wraps the authentication of an HTTP request with request ids, the back-off after failed logins,
 * audit logging and rate limits. Confined to an event loop.
 */
public final class RequestGuard {
  private static final Logger LOG = LoggerFactory.getLogger(RequestGuard.class);
  private static final String IDS = RequestIds.class.getName();
  private static final String SESSION = Session.class.getName();
  private static final String CONNECTION = HttpClientConnection.class.getName();
  private static final String REQUEST_ID = "x-request-id";
  private static final String TRACEPARENT = "traceparent";
  private static final String CLIENT_NAME = "x-client-name";
  private static final Pattern VALID_NAME = Pattern.compile("[!-~]{1,64}");

  private final ServerContext server;
  private final Logins logins;
  private final Handler<RoutingContext> authenticator;

  /**
   * Whether to generate an id for requests that have none. This is done only if the audit log or
   * the server log would show it.
   */
  private final boolean makesIds;

  RequestGuard(ServerContext server, Handler<RoutingContext> authenticator) {
    this.server = server;
    this.authenticator = authenticator;
    logins = server.logins();
    makesIds = server.audit().isOn() || server.settings().get(LOGFILE_FORMAT) == LogFormat.ECS;
  }

  /**
   * Binds a session to an admitted HTTP request. The rate limiter has already charged the request
   * for its first command.
   */
  public static void adopt(RoutingContext context, Session session, UserStats usage) {
    User user = HttpAuthenticator.userOf(context);
    if (session.auth().account() != user) {
      usage.collect(session, Usage.NONE);
    }
    session.auth().login(user);
    session.auth().admittedUser = user.name();
    session.requestIds = context.get(IDS);
    session.auth().isCharged = true;
    context.put(SESSION, session);
  }

  /** Runs a task, tagging its server log lines with the client and the request. */
  static void tagged(RoutingContext context, Runnable task) {
    if (context.get(CONNECTION) == null) {
      task.run(); // the request failed before reaching its first handler
    } else {
      LogTags.run(() -> actorOf(context), task);
    }
  }

  private static Actor actorOf(RoutingContext context) {
    User user = HttpAuthenticator.findUser(context);
    String name = user == null ? null : user.name();
    RequestIds ids = context.get(IDS);
    Session session = context.get(SESSION);
    HttpClientConnection connection = context.get(CONNECTION);
    return session == null
        ? connection.actor(name, ids)
        : new Actor(session.id(), session.address(), session.ip(), name, ids);
  }

  /** The first handler of all requests. */
  void begin(RoutingContext context) {
    HttpClientConnection connection = HttpClientConnection.of(context.request());
    // Store the connection in the routing context, because it cannot be looked up once the channel
    // has closed.
    context.put(CONNECTION, connection);
    identify(context);
    String name = context.request().getHeader(CLIENT_NAME);
    connection.setName(name != null && VALID_NAME.matcher(name).matches() ? name : "");
    if (LOG.isDebugEnabled()) {
      context.addEndHandler(any -> log(context));
    }
    long delay = delayMillis(context.request(), connection);
    if (delay == 0) {
      authenticate(context);
      return;
    }
    logins.countDelayed();
    // Only one login may wait, or HTTP/2 would allow a hundred concurrent password guesses.
    if (connection.isLoginWaiting) {
      retryAfter(context.response(), delay);
      throw new HttpException(
          429, "RATELIMIT too many failed logins from this address, retry in " + delay + " ms");
    }
    connection.isLoginWaiting = true;
    context.request().pause();
    context.vertx().setTimer(delay, timer -> endDelay(context, connection));
  }

  private void identify(RoutingContext context) {
    String requestId = context.request().getHeader(REQUEST_ID);
    String traceparent = context.request().getHeader(TRACEPARENT);
    if (requestId == null && traceparent == null && !makesIds) {
      return;
    }
    RequestIds ids = new RequestIds(requestId, traceparent);
    if (ids.requestId() == null && makesIds) {
      String made = HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong());
      ids = new RequestIds(made, traceparent);
    }
    context.put(IDS, ids);
    if (ids.requestId() != null) {
      context.response().putHeader(REQUEST_ID, ids.requestId());
    }
    if (ids.traceparent() != null) {
      context.response().putHeader(TRACEPARENT, ids.traceparent());
    }
  }

  /** Logs a request without its path, which may contain keys, values and the password. */
  private static void log(RoutingContext context) {
    tagged(
        context,
        () ->
            LOG.debug(
                "HTTP {} {}", context.request().method(), context.response().getStatusCode()));
  }

  // ---- logins

  /**
   * Returns the back-off delay after failed logins. A connection that reuses the credentials it has
   * already logged in with is not delayed.
   */
  private long delayMillis(HttpServerRequest request, HttpClientConnection connection) {
    Credentials given = logins.hasFailures() ? credentials(request) : null;
    return given == null || fingerprint(given) == connection.loginFingerprint
        ? 0
        : logins.delayMillis(connection.ip(), given.user().equals(Users.NODE));
  }

  /** The credentials that the authenticator will check. */
  private static @Nullable Credentials credentials(HttpServerRequest request) {
    try {
      return HttpAuthenticator.isPublic(request) ? null : HttpAuthenticator.credentials(request);
    } catch (IllegalArgumentException malformedQuery) {
      return null;
    }
  }

  private long fingerprint(Credentials given) {
    return logins.fingerprint(given.user(), Bytes.utf8(given.password()));
  }

  private void endDelay(RoutingContext context, HttpClientConnection connection) {
    connection.isLoginWaiting = false;
    if (!context.response().closed()) {
      try {
        authenticate(context);
      } catch (RuntimeException e) {
        context.fail(e);
      }
      if (!context.request().isEnded()) {
        connection.resume(context.request());
      }
    }
  }

  private void authenticate(RoutingContext context) {
    try {
      tagged(context, () -> authenticator.handle(context));
    } catch (HttpException refusal) {
      int status = refusal.getStatusCode();
      Credentials given = status == 401 ? credentials(context.request()) : null;
      if (given != null) {
        logins.failed(actorOf(context), method(context), given.user(), fingerprint(given));
      } else if (status == 401 || status == 403) {
        if (status == 401) {
          HttpClientConnection connection = context.get(CONNECTION);
          logins.failedByCertificate(actorOf(context), connection.certifiedNames());
        }
        server.audit().denied(actorOf(context), status == 401 ? "no-login" : "origin", null);
      }
      throw refusal;
    }
  }

  private static String method(RoutingContext context) {
    return HttpErrors.isGrpc(context.request()) ? "grpc" : "http";
  }

  // ---- after the login

  /** Records the login and applies the rate limits. This handler runs after the authenticator. */
  void admit(RoutingContext context) {
    User user = HttpAuthenticator.findUser(context);
    if (user != null) {
      HttpClientConnection connection = context.get(CONNECTION);
      noteLogin(context, connection);
      RateLimiter limiter = server.rateLimiter();
      if (limiter.isOn() && !isMonitoring(context.request())) {
        RateLimiter.Refusal refusal = limiter.tryAcquire(connection.ip(), user, 1);
        if (refusal != null) {
          limiter.report(actorOf(context), null);
          retryAfter(context.response(), refusal.retryMillis());
          throw new HttpException(429, refusal.error());
        }
      }
    }
    context.next();
  }

  /**
   * Records a successful login. Every HTTP request carries credentials, so it counts as a login
   * only when they are new to the connection.
   */
  private void noteLogin(RoutingContext context, HttpClientConnection connection) {
    Credentials given = HttpAuthenticator.credentialsOf(context);
    if (given != null) {
      long fingerprint = fingerprint(given);
      if (fingerprint != connection.loginFingerprint) {
        connection.loginFingerprint = fingerprint;
        logins.succeeded(actorOf(context), method(context));
      }
    } else if (connection.loginFingerprint == 0 && !connection.certifiedNames().isEmpty()) {
      connection.loginFingerprint = 1;
      if (connection.certifiedNames().contains(HttpAuthenticator.userOf(context).name())) {
        logins.succeeded(actorOf(context), "certificate");
      } else {
        logins.failedByCertificate(actorOf(context), connection.certifiedNames());
      }
    }
  }

  /**
   * Whether this is a metrics or health request, which is exempt from rate limits like PING and
   * INFO.
   */
  private static boolean isMonitoring(HttpServerRequest request) {
    return request.path().equals("/metrics")
        || (HttpErrors.isGrpc(request)
            && request.method().equals(HttpMethod.POST)
            && request.path().equals("/grpc.health.v1.Health/Check"));
  }

  private static void retryAfter(HttpServerResponse response, long millis) {
    response.putHeader("retry-after", Long.toString(Math.ceilDiv(millis, 1000)));
    response.putHeader("grpc-retry-pushback-ms", Long.toString(millis));
  }
}
