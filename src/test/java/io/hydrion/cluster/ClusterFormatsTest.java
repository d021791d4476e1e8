package io.hydrion.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.module.event.AppendException;
import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.CodeElement;
import java.lang.classfile.MethodModel;
import java.lang.classfile.instruction.ConstantInstruction;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.constant.ClassDesc;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * Finds the types, fields and names that nodes exchange or store in the compiled classes, so that a
 * new one is covered without being listed here. {@link NodeConversationsTest} has real exchanges.
 */
class ClusterFormatsTest {
  private static final Set<String> JSON_CLASSES = Set.of("ClusterJson", "JsonFile");

  /** The classes whose constants are the keys of the shared map, or name files and arguments. */
  private static final List<String> CLASSES_WITH_NAMES =
      List.of(
          "FanOut",
          "SettingsSurvey",
          "SharedSetting",
          "SharedState",
          "agent.VersionGuard",
          "raft.TermGuard",
          "topology.SharedCatalog",
          "topology.StoreCatalog",
          "topology.Topology");

  private final Set<String> lines = new TreeSet<>();

  @Test
  void json_isThatOfTheClusterVersion() throws Exception {
    for (ClassModel model : clusterClasses()) {
      for (Class<?> root : typesReadBy(model)) {
        describe(root);
        for (Class<?> type :
            root.isSealed() ? root.getPermittedSubclasses() : new Class<?>[] {root}) {
          String json = new String(ClusterJson.write(sample(type)), UTF_8);
          lines.add("sample " + name(type) + " " + json);
        }
      }
    }
    KeptFormats.check("json", lines);
  }

  @Test
  void namesAndNumbers_areThoseOfTheClusterVersion() throws Exception {
    for (ClassModel model : clusterClasses()) {
      if (model.superclass().orElseThrow().asInternalName().equals("java/lang/Enum")) {
        addNumbers(load(model.thisClass().asSymbol()));
      }
      texts(model, _ -> true)
          .filter(text -> text.startsWith("sc/") || text.matches("[\\w-]+\\.json"))
          .forEach(text -> lines.add((text.startsWith("sc/") ? "gossip " : "file ") + text));
    }
    for (String name : CLASSES_WITH_NAMES) {
      addConstants("cluster." + name, Set.of(String.class, Set.class));
    }
    addConstants("module.event.store.StreamRouter", Set.of(byte.class));
    describe(AppendException.Reason.class);
    describe(ClusterState.Acks.class);
    Path commands = classes().resolve("command/replication/ReplicationCommands.class");
    texts(ClassFile.of().parse(commands), method -> method.matches("configure.*|option"))
        .filter(text -> text.matches("[a-z][a-z0-9-]*"))
        .forEach(text -> lines.add("REPLCONF " + text));
    KeptFormats.check("names", lines);
  }

  // ---- the compiled classes

  private static Path classes() throws Exception {
    return Path.of(Cluster.class.getResource("Cluster.class").toURI()).getParent().getParent();
  }

  private static List<ClassModel> clusterClasses() throws Exception {
    List<ClassModel> models = new ArrayList<>();
    try (Stream<Path> files = Files.walk(classes().resolve("cluster"))) {
      for (Path file : files.filter(each -> each.toString().endsWith(".class")).toList()) {
        models.add(ClassFile.of().parse(file));
      }
    }
    return models;
  }

  private static Class<?> load(ClassDesc type) throws ClassNotFoundException {
    String descriptor = type.descriptorString();
    return Class.forName(descriptor.substring(1, descriptor.length() - 1).replace('/', '.'));
  }

  private static List<CodeElement> code(MethodModel method) {
    return method.code().map(code -> code.elementList()).orElse(List.of());
  }

  /** The class literals that a class passes to the methods that read JSON. */
  private static List<Class<?>> typesReadBy(ClassModel model) throws ClassNotFoundException {
    List<Class<?>> types = new ArrayList<>();
    String reader = model.thisClass().asSymbol().displayName();
    for (MethodModel method :
        JSON_CLASSES.contains(reader) ? List.<MethodModel>of() : model.methods()) {
      ClassDesc literal = null;
      for (CodeElement element : code(method)) {
        if (element instanceof ConstantInstruction constant
            && constant.constantValue() instanceof ClassDesc type) {
          literal = type;
        } else if (element instanceof InvokeInstruction call
            && call.name().stringValue().startsWith("read")
            && JSON_CLASSES.contains(call.owner().asSymbol().displayName())) {
          assertThat(literal).as("the class literal of the JSON that %s reads", reader).isNotNull();
          types.add(load(literal));
          literal = null;
        }
      }
    }
    return types;
  }

  /** The string literals in some methods of a class. */
  private static Stream<String> texts(ClassModel model, Predicate<String> methods) {
    return model.methods().stream()
        .filter(method -> methods.test(method.methodName().stringValue()))
        .flatMap(method -> code(method).stream())
        .flatMap(
            element ->
                element instanceof ConstantInstruction constant
                        && constant.constantValue() instanceof String text
                    ? Stream.of(text)
                    : Stream.empty());
  }

  /** Adds the constants of an enum that has a number for the wire. */
  private void addNumbers(Class<?> type) throws IllegalAccessException {
    for (Field field : type.getDeclaredFields()) {
      if (field.getName().equals("id")) {
        field.setAccessible(true);
        for (Object constant : type.getEnumConstants()) {
          lines.add(name(type) + " " + constant + " = " + field.get(constant));
        }
      }
    }
  }

  private void addConstants(String className, Set<Class<?>> types) throws Exception {
    Class<?> owner = Class.forName("io.hydrion." + className);
    for (Field field : owner.getDeclaredFields()) {
      if (Modifier.isStatic(field.getModifiers()) && types.contains(field.getType())) {
        field.setAccessible(true);
        Object value = field.get(null);
        value = value instanceof Set<?> set ? new TreeSet<Object>(set) : value;
        lines.add(name(owner) + " " + field.getName() + " = '" + value + "'");
      }
    }
  }

  // ---- types

  private static String name(Class<?> type) {
    return type.getName().substring(type.getName().lastIndexOf('.') + 1).replace('$', '.');
  }

  /** Returns the name of a type, and adds a line for each of our types that it consists of. */
  private String describe(Type type) {
    if (type instanceof ParameterizedType generic) {
      return describe(generic.getRawType())
          + Arrays.stream(generic.getActualTypeArguments())
              .map(this::describe)
              .collect(joining(", ", "<", ">"));
    }
    Class<?> plain = (Class<?>) type;
    if (plain.getName().startsWith("io.hydrion.")) {
      lines.add("type " + name(plain) + ": " + members(plain).collect(joining(", ")));
    }
    return name(plain);
  }

  private Stream<String> members(Class<?> type) {
    if (type.isEnum()) {
      return Arrays.stream(type.getEnumConstants()).map(String::valueOf).sorted();
    } else if (type.isSealed()) {
      return Arrays.stream(type.getPermittedSubclasses()).map(this::describe).sorted();
    }
    return Arrays.stream(
            (type == Topology.class ? Topology.Parts.class : type).getRecordComponents())
        .map(
            part ->
                describe(part.getGenericType())
                    + (part.getAnnotatedType().isAnnotationPresent(Nullable.class) ? "? " : " ")
                    + part.getName());
  }

  /** Returns a value in which every field is present. */
  private static Object sample(Type type) throws IOException, ReflectiveOperationException {
    if (type instanceof ParameterizedType generic) {
      Type[] of = generic.getActualTypeArguments();
      if (generic.getRawType() == Map.class) {
        return Map.of(sample(of[0]), sample(of[1]));
      }
      return generic.getRawType() == Set.class ? Set.of(sample(of[0])) : List.of(sample(of[0]));
    }
    Class<?> plain = (Class<?>) type;
    if (plain == Topology.class) {
      return ClusterJson.read(ClusterJson.write(sample(Topology.Parts.class)), Topology.class);
    } else if (plain.isEnum()) {
      return plain.getEnumConstants()[0];
    } else if (plain.isRecord()) {
      RecordComponent[] parts = plain.getRecordComponents();
      Object[] values = new Object[parts.length];
      for (int i = 0; i < parts.length; i++) {
        values[i] = sample(parts[i].getGenericType());
      }
      Constructor<?> constructor =
          plain.getDeclaredConstructor(
              Arrays.stream(parts).map(RecordComponent::getType).toArray(Class<?>[]::new));
      constructor.setAccessible(true);
      return constructor.newInstance(values);
    }
    return switch (plain.getSimpleName()) {
      case "String" -> "a";
      case "boolean", "Boolean" -> true;
      case "int", "Integer" -> 1;
      case "long", "Long" -> 2L;
      case "BitSet" -> BitSet.valueOf(new long[] {0b10111});
      default -> throw new AssertionError("add a sample of " + plain);
    };
  }
}
