package io.hydrion.junit;

import static java.util.Objects.requireNonNull;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.LocalDeployment;
import io.hydrion.Store;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionConfigurationException;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.TestInstancePostProcessor;

/**
 * Does what {@link HydrionTest} describes: starts the servers of a test class, resets them before
 * each test, and closes them after the last.
 */
public final class HydrionExtension
    implements AfterAllCallback,
        AfterEachCallback,
        BeforeAllCallback,
        BeforeEachCallback,
        ExecutionCondition,
        ParameterResolver,
        TestInstancePostProcessor {
  private static final ExtensionContext.Namespace NAMESPACE =
      ExtensionContext.Namespace.create(HydrionExtension.class);
  private static final Set<Class<?>> PARAMETERS =
      Set.of(LocalDeployment.class, Hydrion.class, HydrionClient.class, Store.class);

  /** The key of an enclosing class's servers, with the start-up of a nested class. */
  private record Nested(DeploymentSpec spec) {}

  /** Creates the extension. Called by JUnit. */
  public HydrionExtension() {}

  // JUnit evaluates conditions before any extension's beforeAll, in which an application starts.
  @Override
  public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
    String refusal = framework(context).refusal(context.getRequiredTestClass());
    if (refusal != null) {
      throw stopped(refusal);
    }
    return ConditionEvaluationResult.enabled("@HydrionTest can redirect the application");
  }

  @Override
  public void beforeAll(ExtensionContext context) {
    ResettableServers shared =
        ApplicationServers.find(context.getRequiredTestClass().getClassLoader());
    if (shared != null) {
      shared.beforeClass(reset(context));
    } else if (framework(context) == TestFramework.NONE && !owner(context).equals(context)) {
      // What the @BeforeAll methods of a nested class write is for its own tests only.
      ResettableServers outer = ownServers(context);
      outer.markStarted();
      if (reset(context) != HydrionTest.Reset.NONE) {
        context.getStore(NAMESPACE).put(new Nested(outer.spec), outer.forChildContext());
      }
    }
  }

  @Override
  public void postProcessTestInstance(Object instance, ExtensionContext context) {
    if (framework(context) == TestFramework.QUARKUS) {
      servers(context).markStarted();
    }
  }

  @Override
  public void beforeEach(ExtensionContext context) {
    ResettableServers servers = servers(context);
    context.getStore(NAMESPACE).put(ResettableServers.class, servers);
    servers.beforeTest(reset(context));
  }

  @Override
  public void afterEach(ExtensionContext context) {
    if (context.getStore(NAMESPACE).remove(ResettableServers.class)
        instanceof ResettableServers servers) {
      servers.afterTest(reset(context));
    }
  }

  // Close the deployment explicitly: before JUnit 5.13, an extension store does not close its
  // contents.
  @Override
  public void afterAll(ExtensionContext context) {
    if (context.getStore(NAMESPACE).remove(spec(context)) instanceof ResettableServers own) {
      own.deployment.close();
    }
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return PARAMETERS.contains(parameter.getParameter().getType())
        && !(framework(context) == TestFramework.SPRING
            && SpringSupport.autowires(parameter, context));
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    if (isSetUpOfInvocation(parameter) && reset(context) != HydrionTest.Reset.NONE) {
      throw stopped(
          "all invocations of a class begin with the same state. Write their fixtures in a"
              + " @BeforeEach method");
    }
    Class<?> type = parameter.getParameter().getType();
    ResettableServers servers = servers(context);
    if (framework(context).sharesApplications()) {
      servers.markStarted(); // before a @BeforeAll method writes what only its own class expects
    }
    LocalDeployment deployment = servers.deployment;
    if (type == LocalDeployment.class) {
      return deployment;
    }
    Hydrion server = deployment.primary();
    if (type == HydrionClient.class) {
      return server.client();
    }
    return type == Store.class ? server.store() : server;
  }

  /** Compares the annotation's name, because only JUnit 5.13 and later have it. */
  private static boolean isSetUpOfInvocation(ParameterContext parameter) {
    return Stream.of(parameter.getDeclaringExecutable().getAnnotations())
        .map(annotation -> annotation.annotationType().getSimpleName())
        .anyMatch("BeforeParameterizedClassInvocation"::equals);
  }

  private static ResettableServers servers(ExtensionContext context) {
    return switch (framework(context)) {
      case NONE -> ownServers(context);
      case SPRING ->
          Objects.requireNonNullElseGet(SpringSupport.servers(context), () -> ownServers(context));
      case QUARKUS, QUARKUS_LAUNCHER ->
          applicationServers(context, List.of(context.getRequiredTestClass().getClassLoader()));
      case MICRONAUT -> applicationServers(context, classes(context).reversed());
    };
  }

  private static ResettableServers applicationServers(ExtensionContext context, List<?> owners) {
    ResettableServers servers =
        owners.stream()
            .flatMap(owner -> Stream.ofNullable(ApplicationServers.find(owner)))
            .findFirst()
            .orElseThrow(
                () ->
                    stopped(
                        "its application has not asked for our servers. Annotate the class that"
                            + " starts it"));
    if (!servers.spec.equals(spec(context))) {
      throw stopped(
          "it shares its application with a class that asks for other servers. Make it a top-level"
              + " class and, in Quarkus, give it its own @TestProfile");
    }
    return servers;
  }

  private static ExtensionConfigurationException stopped(String reason) {
    return new ExtensionConfigurationException(
        "@HydrionTest has stopped this test, because " + reason + ".");
  }

  @SuppressWarnings("deprecation") // getOrComputeIfAbsent's replacement requires JUnit 6
  private static ResettableServers ownServers(ExtensionContext context) {
    DeploymentSpec spec = spec(context);
    if (context.getStore(NAMESPACE).get(new Nested(spec)) instanceof ResettableServers nested) {
      return nested;
    }
    return requireNonNull(
        owner(context)
            .getStore(NAMESPACE)
            .getOrComputeIfAbsent(
                spec, any -> new ResettableServers(spec, spec.start()), ResettableServers.class));
  }

  /** Returns the outermost class that asks for the same servers, and so will close them. */
  private static ExtensionContext owner(ExtensionContext context) {
    List<ExtensionContext> same =
        lineage(context).stream().filter(each -> spec(each).equals(spec(context))).toList();
    return same.stream()
        .filter(each -> !DeploymentSpec.annotations(classes(each)).isEmpty())
        .findFirst()
        .orElse(same.getFirst());
  }

  private static DeploymentSpec spec(ExtensionContext context) {
    return DeploymentSpec.of(DeploymentSpec.annotations(classes(context)));
  }

  private static HydrionTest.Reset reset(ExtensionContext context) {
    return DeploymentSpec.reset(DeploymentSpec.annotations(classes(context)));
  }

  private static TestFramework framework(ExtensionContext context) {
    return TestFramework.of(classes(context));
  }

  private static List<Class<?>> classes(ExtensionContext context) {
    return lineage(context).stream().<Class<?>>map(ExtensionContext::getRequiredTestClass).toList();
  }

  /** Returns the extension contexts from the outermost test class down to this context. */
  private static List<ExtensionContext> lineage(ExtensionContext context) {
    List<ExtensionContext> lineage = new ArrayList<>();
    for (ExtensionContext each = context;
        each != null && each.getTestClass().isPresent();
        each = each.getParent().orElse(null)) {
      lineage.addFirst(each);
    }
    return lineage;
  }
}
