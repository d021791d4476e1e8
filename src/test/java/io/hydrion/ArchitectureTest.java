package io.hydrion;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.ArchConfiguration;
import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.Dependency;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaMember;
import com.tngtech.archunit.core.domain.JavaMethodCall;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.core.domain.JavaPackage;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import io.hydrion.cli.Main;
import io.hydrion.cli.TableMain;
import io.hydrion.config.Directive;
import io.hydrion.engine.Modules;
import io.hydrion.execution.ServerContext;
import io.hydrion.memory.Budget;
import io.hydrion.memory.Copies;
import io.hydrion.memory.Heap;
import io.hydrion.memory.Reservation;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.security.acl.AclLog;
import io.hydrion.security.acl.Denial;
import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.Shard;
import io.hydrion.store.ShardLocks;
import io.hydrion.testing.Integration;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks that the packages form layers, and that each depends only on lower layers. */
@Integration
class ArchitectureTest {
  private static JavaClasses classes;

  /** All packages from the bottom up: each may use only those before it. */
  private static final List<String> LAYERS =
      words(
          """
          util.time util util.io util.text memory
          util.algorithm util.algorithm.geo util.algorithm.hll util.algorithm.regex
          config.value config protocol protocol.spec security.acl security.audit security.limits security.tls
          script.lua script.lua.jit script.lua.interpreter script.lua.parser script.lua.stdlib script.lua.extension
          store.arena store.object store.catalog store.policy store.tier store store.index store.hash store.list store.set
          store.zset store.stream store.array store.type
          persistence.log persistence.aof persistence.wal
          persistence.rdb.encoding persistence.rdb persistence.snapshot
          execution.session execution.pubsub execution.state execution.change execution.tracking execution.metrics
          execution.context execution execution.query execution.eviction execution.expiry execution.tier execution.replay execution.dispatch
          script durability replication
          cluster.topology cluster.controller cluster.proxy cluster
          cluster.migration
          cluster.bus cluster.gossip cluster.raft cluster.agent
          server server.resp server.vertx server.http server.http.routes tool
          command command.string command.hash command.list command.set command.zset command.stream
          command.array command.geo command.key command.connection command.script
          command.replication command.cluster command.info command.server
          module MODULES
          engine cli.backup cli.shell cli . junit
          """);

  /**
   * The packages of the larger modules, from the lowest layer up. A module package that is not
   * listed is above all of these.
   */
  private static final List<String> MODULES =
      words(
          """
          json json.path json.service sketch sketch.command vectorset vectorset.command timeseries timeseries.command
          event event.segment event.index event.store event.group event.proto event.client event.service event.http
          event.command event.tool
          table.data table.encoding table table.expression table.plan table.sql.text table.sql table.migration
          table.aggregate
          table.cpu table.gpu table.format table.typed table.catalog table.postgres table.service table.tool
          search.aggregate search.suggest search.text search.shape search.schema search.index search.query
          search.service
          """);

  /** The base packages, on which every package may depend. */
  private static final List<String> BASIS = words("util.time util util.io util.text memory");

  @BeforeAll
  static void importClasses() {
    ArchConfiguration.get().setResolveMissingDependenciesFromClassPath(false);
    classes =
        new ClassFileImporter()
            .importUrl(Main.class.getProtectionDomain().getCodeSource().getLocation());
  }

  /**
   * Releases the imported classes, which would otherwise slow down every later garbage collection
   * in this JVM.
   */
  @AfterAll
  static void forgetClasses() {
    classes = null;
  }

  private static List<String> words(String text) {
    return List.of(text.trim().split("\\s+"));
  }

  @Test
  void everyPackage_usesOnlyThoseBelow() {
    assertThat(
            packages().stream()
                .map(ArchitectureTest::nameOf)
                .map(name -> name.startsWith("module.") ? "MODULES" : name))
        .hasSameElementsAs(LAYERS);
    assertNoUse((from, to) -> layer(to) > layer(from));
  }

  private static int layer(JavaClass type) {
    String name = packageOf(type);
    if (!name.startsWith("module.")) {
      return 100 * LAYERS.indexOf(name);
    }
    int place = MODULES.indexOf(name.substring("module.".length()));
    return 100 * LAYERS.indexOf("MODULES") + (place < 0 ? MODULES.size() : place);
  }

  @Test
  void modules_seeOnlyTheInterfacesOfTheServerContext() {
    assertNoUse((from, to) -> isIn(from, "module") && to.isEquivalentTo(ServerContext.class));
  }

  @Test
  void modules_areNamedOnlyByTheirListAndTheCommandLine() {
    assertNoUse(
        (from, to) ->
            packageOf(to).startsWith("module.")
                && !packageOf(from).startsWith("module.")
                && !from.isEquivalentTo(Modules.class)
                && !isIn(from, "cli"));
  }

  /**
   * Each test case names a library package and the packages that it may use. Subpackages that
   * connect the library to the server are excluded.
   */
  @ParameterizedTest
  @CsvSource({
    "protocol, protocol",
    "config, config",
    "script.lua, script.lua",
    "module.json, module.json util.algorithm.regex store.arena",
    "module.table, module.table",
    "module.event, module.event persistence.log persistence.wal",
    "store, store config",
    "module.sketch, module.sketch util.algorithm store.object store.arena",
    "module.vectorset, module.vectorset store.object",
    "module.search.aggregate, module.search.aggregate protocol util.algorithm",
    "module.search.suggest, module.search.suggest protocol store.object",
    "module.search, module.search module.json module.vectorset protocol store.object"
        + " util.algorithm",
    "module.timeseries, module.timeseries store.object",
    "persistence.log, persistence.log",
    "persistence.rdb, persistence.rdb store config"
  })
  void library_knowsNoServer(String library, String allowed) {
    assertNoUse(
        (from, to) ->
            isIn(from, library)
                && !packageOf(from).matches(".*\\.(service|command|http|postgres|tool)")
                && !BASIS.contains(packageOf(to))
                && words(allowed).stream().noneMatch(name -> isIn(to, name)));
  }

  /**
   * Commands on Redis's data types must reserve work-memory through their request instead of
   * checking the heap.
   */
  @Test
  void redisTypeCommands_neverCheckTheHeapDirectly() {
    assertNoUse(
        (from, to) ->
            isIn(from, "command")
                && !isIn(from, "command.info")
                && (to.isEquivalentTo(Heap.class) || to.isEquivalentTo(Copies.class)));
  }

  /**
   * Commands and queries must reserve memory through their {@link Budget}. The event store is
   * exempt because it has its own threads.
   */
  @Test
  void commandsAndModules_takeNoReservationOfTheirOwn() {
    assertNoUse(
        (from, to) ->
            (isIn(from, "command") || (isIn(from, "module") && !isIn(from, "module.event")))
                && to.isEquivalentTo(Reservation.class));
  }

  /** Java deserialization lets the input choose which classes are created. */
  @Test
  void javaDeserialization_isNeverUsed() {
    noClasses()
        .should()
        .dependOnClassesThat()
        .belongToAnyOf(ObjectInputStream.class)
        .check(classes);
  }

  /** The native code of lz4-java ends the process on an x86 CPU without AVX2. */
  @Test
  void lz4_isUsedOnlyAsJavaCode() {
    Pattern nativeCode =
        Pattern.compile(
            "net\\.jpountz\\..*(\\.(fastest|native)\\w*\\(.*|Stream\\.<init>\\((?!.*XXHash32).*)");
    noClasses()
        .should()
        .accessTargetWhere(
            DescribedPredicate.describe(
                "may choose native code",
                access -> nativeCode.matcher(access.getTarget().getFullName()).matches()))
        .check(classes);
  }

  /**
   * {@code String.toLowerCase} and {@code toUpperCase} take quadratic time for some letters. {@code
   * Bytes.lower} and {@code upper} do not.
   */
  @Test
  void stringCaseConversions_areNeverUsed() {
    noClasses()
        .should()
        .accessTargetWhere(
            DescribedPredicate.describe(
                "changes the case of a String",
                access ->
                    access.getTargetOwner().isEquivalentTo(String.class)
                        && access.getName().matches("to(Lower|Upper)Case")))
        .check(classes);
  }

  /**
   * The store's internal classes are public only because the store spans several packages, so other
   * code must not use them.
   */
  @Test
  void internalsOfTheStore_stayInIt() {
    Set<String> exported = Set.of("Arena", "HashTable", "HashTablePrefetcher", "CellMap");
    assertNoUse(
        (from, to) ->
            !isIn(from, "store")
                && (isIn(to, "store.arena")
                    || isIn(to, "store.index")
                    || to.isEquivalentTo(OverflowBlocks.class))
                && !exported.contains(to.getSimpleName()));
    noClasses()
        .that()
        .resideOutsideOfPackage("io.hydrion.store..")
        .should()
        .accessFieldWhere(
            DescribedPredicate.describe(
                "is a variable of the store",
                access ->
                    isIn(access.getTargetOwner(), "store")
                        && !access.getName().matches("[A-Z_0-9]+")))
        .check(classes);
  }

  /** These fail on Windows, or work differently there. {@code PortableFiles} has replacements. */
  @Test
  void fileOperationsThatDifferBetweenSystems_stayInUtilIo() {
    Pattern differing =
        Pattern.compile(
            "java\\.nio\\.file\\.(Files\\.move|.*Posix).*|java\\.io\\.(File\\.renameTo|RandomAccessFile\\.write).*");
    noClasses()
        .that()
        .resideOutsideOfPackage("io.hydrion.util.io")
        .should()
        .accessTargetWhere(
            DescribedPredicate.describe(
                "differs between systems",
                access -> differing.matcher(access.getTarget().getFullName()).matches()))
        .check(classes);
  }

  /** Windows cannot open a directory, so new code must sync through a {@code Disk}. */
  @Test
  void channels_areSyncedOnlyByTheListedClasses() {
    assertThat(
            classes.stream()
                .flatMap(type -> type.getMethodCallsFromSelf().stream())
                .filter(
                    call -> call.getTarget().getFullName().endsWith(".FileChannel.force(boolean)"))
                .map(call -> call.getOriginOwner().getSimpleName()))
        .containsOnly(
            "AtomicFile", "Decrypt", "EncryptionKeys", "FileDisk", "FileOutput", "PortableFiles");
  }

  @Test
  void everyDirective_thatIsSaidToWork_isRead() {
    Set<String> read =
        classes.stream()
            .flatMap(type -> type.getFieldAccessesFromSelf().stream())
            .filter(access -> access.getTarget().getRawType().isEquivalentTo(Directive.class))
            .filter(
                access ->
                    !access.getOrigin().getName().matches("<clinit>|directives")
                        || !access.getOriginOwner().equals(access.getTargetOwner()))
            .map(access -> access.getName().toLowerCase(Locale.ROOT).replace('_', '-'))
            .collect(toSet());
    assertThat(Directive.all())
        .filteredOn(each -> each.support() == Directive.Support.SUPPORTED && !each.statement())
        .map(Directive::name)
        .isSubsetOf(read);
  }

  /** The public API is defined as the classes that the library's POM includes in the Javadoc. */
  @Test
  void publicApi_exposesNoInternalType() throws IOException {
    Pattern api =
        Pattern.compile(
            Pattern.compile("<include>(io/hydrion/.*)\\.java</include>")
                .matcher(Files.readString(Path.of("release/library/pom.xml")))
                .results()
                .map(found -> found.group(1).replace("/", "\\.").replace("*", "\\w+"))
                .collect(joining("|", "(", ")(\\$.*)?")));
    List<String> leaks = new ArrayList<>();
    for (JavaClass type : classes) {
      if (api.matcher(type.getName()).matches()
          && type.getModifiers().contains(JavaModifier.PUBLIC)) {
        for (JavaMember member : type.getMembers()) {
          if (member.getModifiers().contains(JavaModifier.PUBLIC)
              && member.getAllInvolvedRawTypes().stream()
                  .anyMatch(used -> isOurs(used) && !api.matcher(used.getName()).matches())) {
            leaks.add(type.getSimpleName() + "." + member.getName());
          }
        }
      }
    }
    assertThat(leaks).isEmpty();
  }

  /** Facts about a command belong in its row, not in lists of names elsewhere. */
  @Test
  void commandNames_areComparedOnlyByTheListedClasses() {
    assertThat(
            classes.get(CommandSpec.class).getMethodCallsToSelf().stream()
                .filter(call -> call.getName().matches("name|fullName") && isCompared(call))
                .map(call -> call.getOriginOwner().getSimpleName()))
        .containsOnly(
            // These look commands up by name.
            "AclSelector",
            "CommandTable",
            // These interpret a replication stream.
            "IndexCommands",
            "LogReplay",
            "ReplicationApplier",
            "SlotFilter",
            // These implement a part of specific commands.
            "BlockedClients", // XREADGROUP
            "InfoSections", // SHUTDOWN
            "InvalidationRelay", // CLIENT TRACKING
            "Throttle", // AUTH and HELLO
            "Tracker"); // CLIENT CACHING
  }

  /**
   * Whether the line of a call, or the next line, has a comparison, a string switch or a lookup.
   */
  private static boolean isCompared(JavaMethodCall call) {
    return call.getOrigin().getMethodCallsFromSelf().stream()
        .filter(other -> other.getName().matches("equals.*|contains.*|(starts|ends)With"))
        .map(other -> other.getLineNumber() - call.getLineNumber())
        .anyMatch(distance -> distance == 0 || distance == 1);
  }

  /** An error that is created elsewhere would be missing from the ACL log and the audit log. */
  @Test
  void denials_comeOnlyFromAuthorization() throws IOException {
    List<String> names = new ArrayList<>();
    try (Stream<Path> files = Files.walk(Path.of("src/main/java"))) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        if (Files.readString(file).contains("\"NOPERM ")) {
          names.add(file.getFileName().toString());
        }
      }
    }
    // EXEC has its own wording for a denial that Authorization has recorded.
    assertThat(names).containsOnly("Authorization.java", "Transactions.java");
    assertNoUse(
        (from, to) ->
            isIn(from, "module")
                && (to.isEquivalentTo(AclLog.class) || to.isEquivalentTo(Denial.class)));
  }

  @Test
  void noTwoClasses_shareAName() {
    assertThat(topLevel().map(JavaClass::getSimpleName)).doesNotHaveDuplicates();
  }

  private static Stream<JavaClass> topLevel() {
    return classes.stream()
        .filter(type -> type.isTopLevelClass() && !type.getSimpleName().equals("package-info"));
  }

  private static void assertNoUse(BiPredicate<JavaClass, JavaClass> isForbidden) {
    assertThat(
            classes.stream()
                .flatMap(type -> type.getDirectDependenciesFromSelf().stream())
                .filter(use -> isOurs(use.getTargetClass().getBaseComponentType()))
                .filter(
                    use ->
                        isForbidden.test(
                            use.getOriginClass(), use.getTargetClass().getBaseComponentType()))
                .map(Dependency::getDescription))
        .isEmpty();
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
            "io.hydrion.command..",
            "io.hydrion.server..",
            "io.hydrion.module..",
            "io.hydrion.engine",
            "io.hydrion.cli")
        .should()
        .callMethodWhere(locks)
        .because("Execution is the one way to run a command or to change keys")
        .check(classes);
  }

  @Test
  void internalsOfVertx_areUsedInOnePackage() {
    noClasses()
        .that()
        .resideOutsideOfPackage("io.hydrion.server.vertx")
        .should()
        .dependOnClassesThat()
        .resideInAnyPackage("io.vertx..impl..", "io.vertx..internal..", "io.vertx..spi..")
        .because("they can change in any release of Vert.x")
        .check(classes);
  }

  @Test
  void logs_goThroughSlf4j() {
    noClasses()
        .that()
        .doNotHaveSimpleName("ParquetChunk") // ParquetChunk silences a library's logger
        .should()
        .dependOnClassesThat()
        .resideInAPackage("java.util.logging..")
        .check(classes);
    noClasses()
        .that()
        .doNotHaveFullyQualifiedName(Main.class.getName())
        .and()
        .doNotHaveFullyQualifiedName(TableMain.class.getName())
        .should()
        .accessField(System.class, "out")
        .orShould()
        .accessField(System.class, "err")
        .orShould()
        .callMethod(Throwable.class, "printStackTrace")
        .check(classes);
  }

  @Test
  void log4j_isUsedOnlyToConfigureTheLogOfAServerProcess() {
    noClasses()
        .that()
        .haveNameNotMatching(
            "io\\.hydrion\\.(cli\\..*|engine\\.(ServerLog|LogRotationPolicy|RepeatedFaultFilter).*)")
        .should()
        .dependOnClassesThat()
        .resideInAPackage("org.apache.logging..")
        .because("the embedded library does not contain Log4j")
        .check(classes);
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
        .check(classes);
  }

  private static List<JavaPackage> packages() {
    return classes.stream().map(JavaClass::getPackage).distinct().toList();
  }

  private static boolean isOurs(JavaClass type) {
    return type.getPackageName().equals("io.hydrion")
        || type.getPackageName().startsWith("io.hydrion.");
  }

  private static boolean isIn(JavaClass type, String name) {
    return isOurs(type) && (packageOf(type) + ".").startsWith(name + ".");
  }

  /**
   * Returns a class's package name relative to {@code io.hydrion}, or a dot for {@code io.hydrion}
   * itself.
   */
  private static String packageOf(JavaClass type) {
    return nameOf(type.getPackage());
  }

  private static String nameOf(JavaPackage p) {
    return p.getName().equals("io.hydrion") ? "." : p.getName().substring("io.hydrion.".length());
  }
}
