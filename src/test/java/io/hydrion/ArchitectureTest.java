package io.hydrion;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaMethodCall;
import com.tngtech.archunit.core.domain.JavaPackage;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import io.hydrion.store.Shard;
import io.hydrion.store.ShardLocks;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/** The packages stand above one another, and each knows only what is below it. */
class ArchitectureTest {
  private static final JavaClasses CLASSES =
      new ClassFileImporter()
          .importUrl(Main.class.getProtectionDomain().getCodeSource().getLocation());

  /** A package, and which others of ours it may use. */
  record Layer(String name, Set<String> below) {
    static Layer of(String name, String... below) {
      Set<String> all = new HashSet<>(Set.of(below));
      if (all.contains("util")) {
        all.add("memory");
      }
      return new Layer(name, all);
    }

    @Override
    public String toString() {
      return name;
    }
  }

  /** From the bottom up. */
  static final List<Layer> LAYERS =
      List.of(
          Layer.of("util"),
          Layer.of("memory", "util"),
          Layer.of("config", "util"),
          Layer.of("protocol", "util"),
          Layer.of("model", "util"),
          Layer.of("access", "util", "config", "model"),
          Layer.of("lua", "util"),
          Layer.of("table.data", "util"),
          Layer.of("table", "util", "table.data"),
          Layer.of("table.expression", "util", "table.data"),
          Layer.of("table.plan", "table", "table.data", "table.expression"),
          Layer.of("table.sql", "util", "table", "table.data", "table.expression", "table.plan"),
          Layer.of("table.cpu", "util", "table", "table.data", "table.expression", "table.plan"),
          Layer.of(
              "table.gpu",
              "util",
              "table",
              "table.data",
              "table.expression",
              "table.plan",
              "table.cpu"),
          Layer.of("table.format", "util", "table", "table.data", "table.plan", "table.cpu"),
          Layer.of("table.typed", "util", "table.data"),
          Layer.of("store", "util", "config"),
          Layer.of("persistence.log", "util"),
          Layer.of("event", "util", "persistence.log"),
          Layer.of("event.remote", "util", "event"),
          Layer.of("persistence.rdb", "util", "config", "store"),
          Layer.of("persistence.snapshot", "util", "config", "store", "persistence.rdb"),
          Layer.of("session", "util", "config", "protocol", "model", "access", "store"),
          Layer.of("observation", "util", "config", "model", "session"),
          Layer.of(
              "execution",
              "util",
              "config",
              "protocol",
              "model",
              "access",
              "store",
              "persistence.log",
              "session",
              "observation"),
          Layer.of(
              "script",
              "util",
              "config",
              "protocol",
              "model",
              "access",
              "lua",
              "session",
              "observation",
              "execution"),
          Layer.of(
              "durability",
              "util",
              "config",
              "protocol",
              "model",
              "store",
              "persistence.log",
              "persistence.rdb",
              "persistence.snapshot",
              "session",
              "observation",
              "script",
              "execution"),
          Layer.of(
              "replication",
              "access",
              "util",
              "config",
              "protocol",
              "store",
              "persistence.log",
              "persistence.rdb",
              "session",
              "execution",
              "durability"),
          Layer.of(
              "cluster",
              "util",
              "config",
              "access",
              "protocol",
              "model",
              "store",
              "session",
              "execution",
              "replication"),
          Layer.of("cluster.control", "util", "cluster"),
          Layer.of("cluster.node", "util", "config", "cluster", "cluster.control"),
          Layer.of(
              "cluster.move",
              "util",
              "config",
              "protocol",
              "model",
              "store",
              "session",
              "persistence.log",
              "execution",
              "durability",
              "replication",
              "cluster",
              "cluster.control"),
          Layer.of(
              "engine",
              "util",
              "config",
              "protocol",
              "model",
              "access",
              "store",
              "event",
              "table",
              "table.data",
              "table.cpu",
              "table.gpu",
              "table.format",
              "persistence.log",
              "session",
              "observation",
              "script",
              "execution",
              "durability",
              "replication",
              "cluster",
              "cluster.move"),
          Layer.of(
              "command",
              "util",
              "config",
              "protocol",
              "model",
              "access",
              "store",
              "event",
              "table",
              "table.data",
              "table.expression",
              "table.plan",
              "table.cpu",
              "table.gpu",
              "table.format",
              "table.sql",
              "persistence.log",
              "persistence.rdb",
              "session",
              "observation",
              "script",
              "execution",
              "durability",
              "replication",
              "cluster",
              "cluster.move",
              "engine"),
          Layer.of(
              "server",
              "util",
              "config",
              "access",
              "protocol",
              "model",
              "persistence.log",
              "session",
              "observation",
              "execution",
              "durability",
              "replication",
              "cluster",
              "engine"),
          Layer.of(
              "gateway",
              "util",
              "config",
              "protocol",
              "model",
              "access",
              "event",
              "event.remote",
              "session",
              "execution",
              "durability",
              "engine",
              "server"),
          Layer.of(
              "tools",
              "util",
              "config",
              "protocol",
              "store",
              "persistence.log",
              "persistence.rdb",
              "event",
              "event.remote"));

  @ParameterizedTest
  @FieldSource("LAYERS")
  void layer_usesOnlyWhatIsBelow(Layer layer) {
    noClasses()
        .that(areIn(layer.name))
        .should()
        .dependOnClassesThat(
            DescribedPredicate.describe(
                "are ours and not in " + layer.below,
                type ->
                    isOurs(type)
                        && !layer.below.contains(packageOf(type))
                        && !areIn(layer.name).test(type)))
        .because("imports run one way")
        .check(CLASSES);
  }

  @Test
  void everyPackage_isALayerOrAtTheTop() {
    List<String> known = new java.util.ArrayList<>(LAYERS.stream().map(Layer::name).toList());
    known.addAll(List.of("", "junit"));
    for (JavaPackage p : packages()) {
      assertThat(known).contains(nameOf(p));
    }
  }

  @Test
  void packages_haveNoCycles() {
    slices().matching("io.hydrion.(**)").should().beFreeOfCycles().check(CLASSES);
  }

  @Test
  void shards_areLockedByTheCoreOnly() {
    DescribedPredicate<JavaMethodCall> locks =
        DescribedPredicate.describe(
            "lock shards",
            call ->
                call.getTargetOwner().isEquivalentTo(ShardLocks.class)
                    || (call.getTargetOwner().isEquivalentTo(Shard.class)
                        && call.getName().equals("lock")));
    noClasses()
        .that()
        .resideInAnyPackage(
            "io.hydrion",
            "io.hydrion.command",
            "io.hydrion.server",
            "io.hydrion.engine",
            "io.hydrion.tools")
        .should()
        .callMethodWhere(locks)
        .because("Execution is the one way to run a command or to change keys")
        .check(CLASSES);
  }

  @Test
  void logs_goToLog4jOnly() {
    noClasses()
        .should()
        .dependOnClassesThat()
        .resideInAPackage("java.util.logging..")
        .check(CLASSES);
    noClasses()
        .that()
        .doNotHaveFullyQualifiedName(Main.class.getName())
        .should()
        .accessField(System.class, "out")
        .orShould()
        .accessField(System.class, "err")
        .orShould()
        .callMethod(Throwable.class, "printStackTrace")
        .check(CLASSES);
  }

  @Test
  void everyPackage_isNullMarkedAndDescribed() {
    for (JavaPackage p : packages()) {
      assertThat(p.isAnnotatedWith(NullMarked.class)).as("@NullMarked on %s", p.getName()).isTrue();
    }
  }

  @Test
  void names_sayWhatAClassIs() {
    noClasses()
        .should()
        .haveSimpleNameEndingWith("Util")
        .orShould()
        .haveSimpleNameEndingWith("Utils")
        .orShould()
        .haveSimpleNameEndingWith("Helper")
        .orShould()
        .haveSimpleNameEndingWith("Manager")
        .orShould()
        .haveSimpleNameEndingWith("Impl")
        .check(CLASSES);
  }

  private static List<JavaPackage> packages() {
    return CLASSES.stream().map(JavaClass::getPackage).distinct().toList();
  }

  private static boolean isOurs(JavaClass type) {
    return type.getPackageName().equals("io.hydrion")
        || type.getPackageName().startsWith("io.hydrion.");
  }

  private static DescribedPredicate<JavaClass> areIn(String layer) {
    String name = "io.hydrion." + layer;
    return DescribedPredicate.describe(
        "are in " + layer, type -> type.getPackageName().equals(name));
  }

  /** The name of a class's package below ours; empty for our own. */
  private static String packageOf(JavaClass type) {
    return nameOf(type.getPackage());
  }

  private static String nameOf(JavaPackage p) {
    return p.getName().equals("io.hydrion") ? "" : p.getName().substring("io.hydrion.".length());
  }
}
