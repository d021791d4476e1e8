package io.hydrion.junit;

import static java.util.Objects.requireNonNull;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.LocalDeployment;
import io.hydrion.Store;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.platform.commons.support.AnnotationSupport;

/**
 * Does what {@link HydrionTest} describes: starts the servers of a test class, resets them before
 * each test, and closes them after the last.
 */
public final class HydrionExtension
    implements AfterAllCallback, AfterEachCallback, BeforeEachCallback, ParameterResolver {
  private static final ExtensionContext.Namespace NAMESPACE =
      ExtensionContext.Namespace.create(HydrionExtension.class);
  private static final String SPRING =
      "org.springframework.test.context.junit.jupiter.SpringExtension";
  private static final Set<Class<?>> PARAMETERS =
      Set.of(LocalDeployment.class, Hydrion.class, HydrionClient.class, Store.class);

  /**
   * One lock per deployment, held during a test so that a parallel test does not reset its servers.
   */
  private static final Map<LocalDeployment, Lock> LOCKS =
      Collections.synchronizedMap(new WeakHashMap<>());

  /** Creates the extension. Called by JUnit. */
  public HydrionExtension() {}

  @Override
  @SuppressWarnings("LockNotBeforeTry") // afterEach always releases the lock
  public void beforeEach(ExtensionContext context) {
    LocalDeployment deployment = deployment(context);
    Lock testLock = LOCKS.computeIfAbsent(deployment, any -> new ReentrantLock());
    testLock.lock();
    context.getStore(NAMESPACE).put(Lock.class, testLock);
    deployment.reset();
  }

  @Override
  public void afterEach(ExtensionContext context) {
    if (context.getStore(NAMESPACE).remove(Lock.class) instanceof Lock testLock) {
      testLock.unlock();
    }
  }

  // Close the deployment explicitly: before JUnit 5.13, an extension store does not close its
  // contents.
  @Override
  public void afterAll(ExtensionContext context) {
    if (context.getStore(NAMESPACE).remove(spec(context)) instanceof LocalDeployment own) {
      own.close();
    }
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return PARAMETERS.contains(parameter.getParameter().getType())
        && !(usesSpring(context) && SpringSupport.autowires(parameter, context));
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    Class<?> type = parameter.getParameter().getType();
    LocalDeployment deployment = deployment(context);
    if (type == LocalDeployment.class) {
      return deployment;
    }
    Hydrion server = deployment.primary();
    if (type == HydrionClient.class) {
      return server.client();
    }
    return type == Store.class ? server.store() : server;
  }

  @SuppressWarnings("deprecation") // getOrComputeIfAbsent's replacement requires JUnit 6
  private static LocalDeployment deployment(ExtensionContext context) {
    LocalDeployment bean = usesSpring(context) ? SpringSupport.deployment(context) : null;
    if (bean != null) {
      return bean;
    }
    DeploymentSpec spec = spec(context);
    ExtensionContext owner =
        lineage(context).stream().filter(each -> spec(each).equals(spec)).findFirst().orElseThrow();
    return requireNonNull(
        owner
            .getStore(NAMESPACE)
            .getOrComputeIfAbsent(spec, DeploymentSpec::start, LocalDeployment.class));
  }

  private static DeploymentSpec spec(ExtensionContext context) {
    return DeploymentSpec.of(DeploymentSpec.annotations(classes(context)));
  }

  /**
   * Whether the test uses SpringExtension. Compares class names, so that Spring need not be on the
   * class path.
   */
  private static boolean usesSpring(ExtensionContext context) {
    return classes(context).stream()
        .flatMap(
            type -> AnnotationSupport.findRepeatableAnnotations(type, ExtendWith.class).stream())
        .flatMap(annotation -> Arrays.stream(annotation.value()))
        .anyMatch(extension -> extension.getName().equals(SPRING));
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
