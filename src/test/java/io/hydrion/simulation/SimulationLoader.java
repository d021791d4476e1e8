package io.hydrion.simulation;

import static java.lang.constant.ConstantDescs.CD_Object;
import static java.lang.constant.ConstantDescs.CD_void;
import static java.lang.constant.ConstantDescs.INIT_NAME;

import java.io.IOException;
import java.io.InputStream;
import java.lang.classfile.Annotation;
import java.lang.classfile.AnnotationValue;
import java.lang.classfile.Attributes;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassHierarchyResolver;
import java.lang.classfile.ClassModel;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeElement;
import java.lang.classfile.CodeModel;
import java.lang.classfile.Label;
import java.lang.classfile.MethodModel;
import java.lang.classfile.Opcode;
import java.lang.classfile.attribute.RuntimeInvisibleAnnotationsAttribute;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.classfile.instruction.MonitorInstruction;
import java.lang.classfile.instruction.NewObjectInstruction;
import java.lang.classfile.instruction.ReturnInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.MethodTypeDesc;
import java.lang.reflect.AccessFlag;
import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A class loader that rewrites the server and its gossip library, redirecting monitor operations
 * and all calls for which a {@link Replaces} method exists. The server therefore needs no test
 * hooks for its threads and timers. {@link #main} runs the {@link Simulation}.
 */
public final class SimulationLoader extends ClassLoader {
  private static final String OWN = "io.hydrion.simulation.";
  private static final String MONITORS = OWN + "Monitors";
  private static final List<String> STAND_INS =
      List.of(
          MONITORS,
          OWN + "SimulatedJdk",
          OWN + "SimulatedSockets",
          OWN + "SimulatedLinks",
          OWN + "SimulatedEventFiles",
          "io.hydrion.cluster.raft.SimulatedRaft");
  private static final List<String> LOADED = List.of("io.hydrion.", "io.scalecube.", "reactor.");
  private static final MethodTypeDesc ON_OBJECT = MethodTypeDesc.of(CD_void, CD_Object);

  private record Call(
      ClassDesc owner, String name, List<ClassDesc> parameters, boolean isVirtual) {}

  private record StandIn(ClassDesc owner, String name, MethodTypeDesc type) {}

  private final Map<Call, StandIn> standIns = new HashMap<>();
  private final ClassFile format =
      ClassFile.of(
          ClassFile.ClassHierarchyResolverOption.of(
              ClassHierarchyResolver.ofResourceParsing(getParent()).cached()));

  private SimulationLoader() throws ClassNotFoundException {
    for (String name : STAND_INS) {
      for (MethodModel method : format.parse(read(name)).methods()) {
        method.findAttribute(Attributes.runtimeInvisibleAnnotations()).stream()
            .map(RuntimeInvisibleAnnotationsAttribute::annotations)
            .flatMap(List::stream)
            .filter(mark -> mark.classSymbol().displayName().equals("Replaces"))
            .forEach(mark -> register(ClassDesc.of(name), method, mark));
      }
    }
  }

  public static void main(String[] arguments) throws ReflectiveOperationException {
    ClassLoader loader = new SimulationLoader();
    Thread.currentThread().setContextClassLoader(loader);
    loader
        .loadClass(OWN + "Simulation")
        .getMethod("main", String[].class)
        .invoke(null, (Object) arguments);
  }

  private void register(ClassDesc home, MethodModel method, Annotation mark) {
    StandIn standIn =
        new StandIn(home, method.methodName().stringValue(), method.methodTypeSymbol());
    String name = standIn.name.equals("construct") ? INIT_NAME : standIn.name;
    List<ClassDesc> all = standIn.type.parameterList();
    for (var value : ((AnnotationValue.OfArray) mark.elements().getFirst().value()).values()) {
      ClassDesc owner = ((AnnotationValue.OfClass) value).classSymbol();
      standIns.put(new Call(owner, name, all, false), standIn);
      if (!all.isEmpty()) {
        standIns.put(new Call(owner, name, all.subList(1, all.size()), true), standIn);
      }
    }
  }

  private byte[] read(String name) throws ClassNotFoundException {
    try (InputStream in = getParent().getResourceAsStream(name.replace('.', '/') + ".class")) {
      if (in == null) {
        throw new ClassNotFoundException(name);
      }
      return in.readAllBytes();
    } catch (IOException e) {
      throw new ClassNotFoundException(name, e);
    }
  }

  @Override
  protected synchronized Class<?> loadClass(String name, boolean resolve)
      throws ClassNotFoundException {
    if (LOADED.stream().noneMatch(name::startsWith)) {
      return super.loadClass(name, resolve);
    }
    Class<?> known = findLoadedClass(name);
    if (known != null) {
      return known;
    }
    boolean isOwn = name.startsWith(OWN) || STAND_INS.stream().anyMatch(name::startsWith);
    byte[] bytes = isOwn ? read(name) : rewrite(read(name));
    return defineClass(name, bytes, 0, bytes.length);
  }

  private byte[] rewrite(byte[] bytes) {
    ClassModel type = format.parse(bytes);
    if (type.methods().stream().noneMatch(this::needsRewrite)) {
      return bytes;
    }
    return format.transformClass(
        type,
        (to, element) -> {
          if (element instanceof MethodModel method && needsRewrite(method)) {
            to.withMethodBody(
                method.methodName(),
                method.methodType(),
                method.flags().flagsMask() & ~ClassFile.ACC_SYNCHRONIZED,
                code -> rewrite(type, method, code));
          } else {
            to.with(element);
          }
        });
  }

  private boolean needsRewrite(MethodModel method) {
    return method.flags().has(AccessFlag.SYNCHRONIZED)
        || method
            .code()
            .map(CodeModel::elementStream)
            .orElseGet(Stream::empty)
            .anyMatch(each -> each instanceof MonitorInstruction || standIn(each) != null);
  }

  private @Nullable StandIn standIn(CodeElement element) {
    if (!(element instanceof InvokeInstruction call)) {
      return null;
    }
    boolean isVirtual =
        call.opcode() != Opcode.INVOKESTATIC && call.opcode() != Opcode.INVOKESPECIAL;
    List<ClassDesc> parameters = call.typeSymbol().parameterList();
    return standIns.get(
        new Call(call.owner().asSymbol(), call.name().stringValue(), parameters, isVirtual));
  }

  private void rewrite(ClassModel type, MethodModel method, CodeBuilder code) {
    boolean isSynchronized = method.flags().has(AccessFlag.SYNCHRONIZED);
    Runnable loadMonitor =
        method.flags().has(AccessFlag.STATIC)
            ? () -> code.ldc(type.thisClass())
            : () -> code.aload(0);
    if (isSynchronized) {
      loadMonitor.run();
      monitor(code, "enter");
    }
    Label start = code.newBoundLabel();
    List<CodeElement> elements = method.code().orElseThrow().elementList();
    BitSet replaced = new BitSet();
    BitSet dropped = findReplaced(elements, replaced);
    for (int i = dropped.nextClearBit(0); i < elements.size(); i = dropped.nextClearBit(i + 1)) {
      CodeElement element = elements.get(i);
      StandIn standIn = replaced.get(i) ? standIn(element) : null;
      if (standIn != null) {
        code.invokestatic(standIn.owner, standIn.name, standIn.type);
      } else if (element instanceof MonitorInstruction monitor) {
        monitor(code, monitor.opcode() == Opcode.MONITORENTER ? "enter" : "exit");
      } else {
        if (isSynchronized && element instanceof ReturnInstruction) {
          loadMonitor.run();
          monitor(code, "exit");
        }
        code.with(element);
      }
    }
    if (isSynchronized) {
      Label handler = code.newBoundLabel();
      loadMonitor.run();
      monitor(code, "exit");
      code.athrow().exceptionCatchAll(start, handler, handler);
    }
  }

  private static void monitor(CodeBuilder code, String operation) {
    code.invokestatic(ClassDesc.of(MONITORS), operation, ON_OBJECT);
  }

  /**
   * Marks the calls to replace, and returns the positions of the {@code new} and {@code dup}
   * instructions that belong to replaced constructors.
   */
  private BitSet findReplaced(List<CodeElement> elements, BitSet replaced) {
    BitSet dropped = new BitSet();
    Deque<Integer> allocations = new ArrayDeque<>();
    for (int i = 0; i < elements.size(); i++) {
      CodeElement element = elements.get(i);
      if (element instanceof NewObjectInstruction) {
        allocations.push(i);
      } else if (element instanceof InvokeInstruction call && call.name().equalsString(INIT_NAME)) {
        Integer allocation = allocations.poll(); // a super(...) call has no matching "new"
        if (allocation != null && standIn(call) != null) {
          dropped.set(allocation, allocation + 2);
          replaced.set(i);
        }
      } else {
        replaced.set(i, standIn(element) != null);
      }
    }
    return dropped;
  }
}
