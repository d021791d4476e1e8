package io.hydrion.script.lua.jit;

import io.hydrion.script.lua.Cell;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.Label;
import java.lang.classfile.TypeKind;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.lang.constant.MethodTypeDesc;
import java.lang.invoke.MethodType;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Emits the bytecode of one method, and collects the constants of its class. */
class Assembler {
  /**
   * A public Java method or constructor that compiled Lua code calls. Methods are looked up by
   * reflection at class loading time.
   */
  record Callee(ClassDesc owner, String name, MethodTypeDesc type, boolean isStatic) {
    static Callee of(Class<?> owner, String name, Class<?>... parameters) {
      try {
        var method = owner.getMethod(name, parameters);
        return new Callee(
            desc(owner),
            name,
            type(method.getReturnType(), parameters),
            java.lang.reflect.Modifier.isStatic(method.getModifiers()));
      } catch (NoSuchMethodException e) {
        throw new LinkageError(owner + "." + name, e);
      }
    }

    /** Describes a constructor that compiled code calls. */
    static Callee of(Class<?> owner, Class<?>... parameters) {
      return new Callee(desc(owner), "<init>", type(void.class, parameters), false);
    }

    private static MethodTypeDesc type(Class<?> returned, Class<?>... parameters) {
      return MethodType.methodType(returned, parameters).describeConstable().orElseThrow();
    }
  }

  static final ClassDesc THIS = ClassDesc.of("io.hydrion.script.lua.jit.CompiledCode");
  static final ClassDesc OBJECT = ConstantDescs.CD_Object;
  private static final ClassDesc DOUBLE = desc(Double.class);
  private static final Callee BOX = Callee.of(Double.class, "valueOf", double.class);
  private static final Callee UNBOX = Callee.of(Double.class, "doubleValue");

  final CodeBuilder code;

  /** The constants of the generated class, in the order of the static fields that hold them. */
  final List<Object> constants;

  Assembler(CodeBuilder code, List<Object> constants) {
    this.code = code;
    this.constants = constants;
  }

  static ClassDesc desc(Class<?> type) {
    return ClassDesc.ofDescriptor(type.descriptorString());
  }

  void call(Callee callee) {
    if (callee.isStatic) {
      code.invokestatic(callee.owner, callee.name, callee.type);
    } else if (callee.name.equals("<init>")) {
      code.invokespecial(callee.owner, callee.name, callee.type);
    } else {
      code.invokevirtual(callee.owner, callee.name, callee.type);
    }
  }

  /** Emits code that pushes an object known at compile time. */
  void constant(Object value) {
    int index = 0;
    while (index < constants.size() && constants.get(index) != value) {
      index++;
    }
    if (index == constants.size()) {
      constants.add(value);
    }
    code.getstatic(THIS, "c" + index, desc(value.getClass()));
  }

  void field(Class<?> owner, String name, Class<?> type) {
    code.getfield(desc(owner), name, desc(type));
  }

  void box() {
    call(BOX);
  }

  /** Emits code that unboxes the Double on top of the stack. */
  void unbox() {
    code.checkcast(DOUBLE);
    call(UNBOX);
  }

  /** Emits a jump that is taken if a local variable does not hold a Double. */
  void jumpUnlessNumber(int local, Label target) {
    code.aload(local).instanceOf(DOUBLE).ifeq(target);
  }

  int newLocal(boolean isNumber) {
    return code.allocateLocal(isNumber ? TypeKind.DOUBLE : TypeKind.REFERENCE);
  }

  /**
   * Emits code that wraps the object on the stack in a new {@link Cell}, so that closures can
   * capture it.
   */
  void wrapInCell() {
    code.new_(desc(Cell.class)).dup_x1().swap();
    call(CELL);
  }

  private static final Callee CELL = Callee.of(Cell.class, Object.class);

  /** Emits code that pushes a new Object array. The callback emits the code for each element. */
  void array(int length, java.util.function.IntConsumer push) {
    code.loadConstant(length).anewarray(OBJECT);
    for (int i = 0; i < length; i++) {
      code.dup().loadConstant(i);
      push.accept(i);
      code.aastore();
    }
  }

  /**
   * Emits code that pushes Boolean.TRUE if reached through the {@code isTrue} label, and
   * Boolean.FALSE on fall-through.
   */
  void booleans(Label isTrue) {
    Label end = code.newLabel();
    bool(false);
    code.goto_(end).labelBinding(isTrue);
    bool(true);
    code.labelBinding(end);
  }

  void bool(boolean value) {
    code.getstatic(desc(Boolean.class), value ? "TRUE" : "FALSE", desc(Boolean.class));
  }

  void nullable(@Nullable Object value) {
    if (value == null) {
      code.aconst_null();
    } else if (value instanceof Boolean b) {
      bool(b);
    } else {
      constant(value);
    }
  }
}
