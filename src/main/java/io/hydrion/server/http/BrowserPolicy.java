package io.hydrion.server.http;

import static io.hydrion.config.Directives.HTTP_ALLOWED_HOSTS;
import static io.hydrion.config.Directives.HTTP_CORS_ORIGIN;

import io.hydrion.config.Settings;
import io.hydrion.security.tls.Tls;
import io.netty.util.NetUtil;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.core.net.HostAndPort;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.net.InetAddress;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Keeps out web pages, which can make a browser send requests to every address that its user can
 * reach: cross-site request forgery and DNS rebinding.
 */
final class BrowserPolicy {
  /*
   * No redis.conf says who may use an HTTP port, so the port has its own http-bind. Only a verified
   * password lifts the restrictions, because DNS rebinding lets a page send any Authorization
   * header. Requiring a custom header would break Prometheus and curl, and
   * Cross-Origin-Resource-Policy only hides the response of a command that has run.
   */

  private static final String FOREIGN_PAGE =
      "DENIED pages of other origins may not use this server: see http-cors-origin";

  private static final String FOREIGN_HOST =
      "DENIED without a password, address this server as localhost, by its IP address, or by a name"
          + " in http-allowed-hosts";

  private static final String UNKNOWN_PAGE =
      "DENIED the browser does not tell which page sent this request: address this server as"
          + " localhost, or use a password";

  private final Settings settings;
  private final Tls tls;

  BrowserPolicy(Settings settings, Tls tls) {
    this.tls = tls;
    this.settings = settings;
  }

  /**
   * Refuses requests that say they come from a foreign origin, and answers CORS preflight requests.
   *
   * @return whether the request has been answered
   */
  boolean answers(RoutingContext context) {
    HttpServerRequest request = context.request();
    String origin = request.getHeader("origin");
    HostAndPort host = request.authority();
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
          .putHeader("access-control-allow-methods", "GET, HEAD, POST, PUT, PATCH, DELETE")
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

  /**
   * Refuses unknown host names to prevent DNS rebinding, in which a web page points its own name at
   * this machine.
   */
  void checkHost(HttpServerRequest request) {
    HostAndPort host = request.authority();
    if (host != null && tls.encryptsHttp() && tls.isOwnName(host.host())) {
      // Accept a host name that is in the server's own TLS certificate, because it cannot be an
      // attacker's DNS rebinding domain.
      return;
    }
    // HTTP/1.0 needs no Host, but every browser sends one.
    if (host == null ? request.headers().contains("host") : !isKnownHost(host.host())) {
      throw new HttpException(403, FOREIGN_HOST);
    }
  }

  private boolean isKnownHost(String host) {
    if (host.equalsIgnoreCase("localhost") || isAddress(host)) {
      return true;
    }
    return Arrays.stream(settings.get(HTTP_ALLOWED_HOSTS).split(" "))
        .anyMatch(name -> name.equals("*") || name.equalsIgnoreCase(host));
  }

  /**
   * Whether a host is an IP address, which cannot be rebound. Not 0.0.0.0 or ::ffff:127.0.0.1: they
   * reach the loopback interface without the browser's safeguards for it.
   */
  private static boolean isAddress(String host) {
    InetAddress address = NetUtil.createInetAddressFromIpAddressString(host);
    return address != null
        && !address.isAnyLocalAddress()
        && host.contains(":") == (address.getAddress().length > 4);
  }

  /**
   * Refuses a browser's request unless it is known to come from this server's own page. Over plain
   * HTTP, browsers send Sec-Fetch-Site only to localhost; an image has no Origin, and its page can
   * withhold the Referer. But no page can change the User-Agent of such a request.
   */
  static void checkSource(HttpServerRequest request) {
    String agent = request.getHeader("user-agent");
    boolean isBrowser =
        agent != null && agent.startsWith("Mozilla/") && !agent.contains("PowerShell/");
    if (!isBrowser
        || request.headers().contains("sec-fetch-site")
        || request.headers().contains("origin")) {
      return;
    }
    String referer = request.getHeader("referer");
    if (referer == null || !referer.startsWith("http://" + request.authority() + "/")) {
      throw new HttpException(403, UNKNOWN_PAGE);
    }
  }
}
