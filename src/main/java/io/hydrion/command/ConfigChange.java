package io.hydrion.command;

import static io.hydrion.config.Directives.IP_ALLOW;
import static io.hydrion.config.Directives.IP_DENY;
import static io.hydrion.config.Directives.SHARDS;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.SettingsSurvey;
import io.hydrion.cluster.SharedSettings;
import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A client's change of settings. If it is meant for all nodes of a cluster, they check it first.
 * Then this node applies it, and only then the others. Used for one command.
 */
public final class ConfigChange {
  private final @Nullable Cluster cluster;
  private final Consumer<Session> closeDenied;

  /** The arguments as CONFIG SET takes them. */
  private final List<String> pairs = new ArrayList<>();

  private final List<Directive<?>> directives = new ArrayList<>();
  private final List<Directive<?>> forAll = new ArrayList<>();
  private boolean isUnset;

  /**
   * @param closeDenied closes all clients from addresses that are not allowed, except the given one
   */
  public ConfigChange(@Nullable Cluster cluster, Consumer<Session> closeDenied) {
    this.cluster = cluster;
    this.closeDenied = closeDenied;
  }

  /** Sets name-value pairs, and replies. */
  public void set(Request request, RespWriter out, List<String> namesAndValues) {
    pairs.addAll(namesAndValues);
    run(request, out);
  }

  /** Gives directives the values that they would have without CONFIG SET, and replies. */
  public void unset(Request request, RespWriter out, List<String> names) {
    isUnset = true;
    for (String name : names) {
      Directive<?> directive = Directive.find(name);
      pairs.add(name);
      pairs.add(directive == null || directive.statement() ? "" : unsetValue(directive, request));
    }
    run(request, out);
  }

  private String unsetValue(Directive<?> directive, Request request) {
    String shared =
        cluster == null || cluster.sharedSettings().isForAll(directive, request.session())
            ? null
            : cluster.sharedSettings().value(directive);
    return shared != null ? shared : request.settings().textBeforeSet(directive);
  }

  private void run(Request request, RespWriter out) {
    List<String> proposed = new ArrayList<>();
    for (int i = 0; i + 1 < pairs.size(); i += 2) {
      Directive<?> directive = Directive.find(pairs.get(i));
      if (directive == null) {
        continue;
      }
      directives.add(directive);
      if (cluster != null && cluster.sharedSettings().isForAll(directive, request.session())) {
        forAll.add(directive);
        proposed.addAll(directive.sensitive() ? List.of() : pairs.subList(i, i + 2));
      }
    }
    if (directives.contains(SHARDS) && request.isNested()) {
      throw new CommandError("ERR shards cannot be changed inside a transaction");
    } else if (cluster == null || forAll.isEmpty()) {
      apply(request, out, SettingsSurvey.NONE);
      return;
    }
    requireOk(request.settings().refusal(pairs, isLocal(request)));
    SharedSettings shared = cluster.sharedSettings();
    shared.requireShareable(forAll, isUnset);
    if (isUnset || proposed.isEmpty()) {
      apply(request, out, SettingsSurvey.NONE);
    } else if (request.suspension().mayBlock()) {
      CompletableFuture<SettingsSurvey> survey = new CompletableFuture<>();
      request
          .suspension()
          .await(
              () -> survey.complete(shared.survey(proposed)),
              (again, reply) -> apply(again, reply, survey.join()));
    } else {
      apply(request, out, shared.survey(proposed));
    }
  }

  private void apply(Request request, RespWriter out, SettingsSurvey survey) {
    requireOk(survey.refusal());
    boolean wasAnnouncing = cluster != null && cluster.membership().isAnnouncing();
    // A running script or transaction keeps the settings with which it began.
    Map<String, String> entries = request.locks().betweenCommands(() -> applyHere(request, survey));
    if (directives.contains(IP_ALLOW) || directives.contains(IP_DENY)) {
      closeDenied.accept(request.session());
    }
    if (cluster != null && !forAll.isEmpty()) {
      SharedSettings shared = cluster.sharedSettings();
      Offload.replyOk(request, out, () -> shared.publish(entries, forAll, isUnset));
    } else if (cluster != null
        && !wasAnnouncing
        && cluster.membership().isAnnouncing()
        && request.suspension().mayBlock()) {
      request
          .suspension()
          .await(cluster.membership()::awaitAnnouncement, (set, reply) -> reply.ok());
    } else {
      out.ok();
    }
  }

  /** Changes this node, and returns the entries for the others. */
  private Map<String, String> applyHere(Request request, SettingsSurvey survey) {
    Settings settings = request.settings();
    requireOk(settings.set(pairs, isLocal(request), false));
    if (isUnset) {
      directives.forEach(settings::forgetSet);
    }
    return cluster == null || forAll.isEmpty()
        ? Map.of()
        : cluster.sharedSettings().entries(forAll, isUnset, survey);
  }

  private static boolean isLocal(Request request) {
    return request.session().addresses().isLoopback();
  }

  private static void requireOk(@Nullable String error) {
    if (error != null) {
      throw new CommandError(error);
    }
  }
}
