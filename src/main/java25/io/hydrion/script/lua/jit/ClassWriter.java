package io.hydrion.script.lua.jit;

import static java.lang.classfile.ClassFile.ACC_FINAL;
import static java.lang.classfile.ClassFile.ACC_PUBLIC;
import static java.lang.classfile.ClassFile.ACC_STATIC;

import io.hydrion.script.lua.Code;
import io.hydrion.script.lua.LuaArguments;
import io.hydrion.script.lua.LuaClosure;
import io.hydrion.script.lua.Syntax;
import java.lang.classfile.Attributes;
import java.lang.classfile.ClassBuilder;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassFile.ClassHierarchyResolverOption;
import java.lang.classfile.ClassHierarchyResolver;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.lang.constant.MethodTypeDesc;
import java.lang.invoke.MethodHandles;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Generates a subclass of {@link Code} for a Lua function. The overloads of {@code call} forward
 * their arguments to one static method. Constants are static fields, which the JIT compiler can
 * fold.
 */
final class ClassWriter {
  /**
   * The maximum bytecode size of a generated method. The JVM never JIT-compiles larger methods, so
   * the Lua interpreter would be faster.
   */
  private static final int CODE_MAX = 8000;

  /**
   * The maximum number of arguments that {@link Code} accepts as separate parameters rather than in
   * an array.
   */
  private static final int ARGUMENTS_MAX = 3;

  private static final String RUN = "run";

  private static final MethodHandles.Lookup LOOKUP = MethodHandles.lookup();
  private static final ClassDesc CODE = Assembler.desc(Code.class);
  private static final ClassDesc CLOSURE = Assembler.desc(LuaClosure.class);
  private static final ClassDesc ARRAY = Assembler.desc(Object[].class);
  private static final Assembler.Callee MAKE_LOOKUP =
      Assembler.Callee.of(MethodHandles.class, "lookup");
  private static final Assembler.Callee CLASS_DATA =
      Assembler.Callee.of(
          MethodHandles.class, "classData", MethodHandles.Lookup.class, String.class, Class.class);
  private static final Assembler.Callee ARGUMENT =
      Assembler.Callee.of(LuaArguments.class, "get", Object[].class, int.class);

  private static final ClassFile CLASS_FILE =
      ClassFile.of(ClassHierarchyResolverOption.of(ClassHierarchyResolver.ofClassLoading(LOOKUP)));

  private final Syntax.Function function;
  private final List<Object> constants = new ArrayList<>();

  /**
   * Whether the generated method takes the Lua function's arguments in an array rather than as
   * separate parameters.
   */
  private final boolean isArray;

  private final MethodTypeDesc runType;

  private ClassWriter(Syntax.Function function) {
    this.function = function;
    int parameters = function.parameters.size();
    isArray = function.isVararg || parameters > ARGUMENTS_MAX;
    runType = callType(isArray ? List.of(ARRAY) : objects(parameters));
  }

  /** Compiles a Lua function. Returns null if it must stay interpreted. */
  static @Nullable Code compile(Syntax.Function function) {
    try {
      ClassWriter writer = new ClassWriter(function);
      byte[] bytes = CLASS_FILE.build(Assembler.THIS, writer::write);
      if (codeLength(bytes) > CODE_MAX) {
        return null;
      }
      return (Code)
          LOOKUP
              .defineHiddenClassWithClassData(bytes, writer.constants.toArray(), true)
              .lookupClass()
              .getDeclaredConstructor()
              .newInstance();
    } catch (ExpressionCompiler.Unsupported | IllegalArgumentException e) {
      return null; // the function has an unsupported construct or is too large
    } catch (ReflectiveOperationException e) {
      throw new LinkageError(function.chunk + ":" + function.line, e);
    }
  }

  private static int codeLength(byte[] bytes) {
    return CLASS_FILE.parse(bytes).methods().stream()
        .filter(method -> method.methodName().equalsString(RUN))
        .mapToInt(method -> method.findAttribute(Attributes.code()).orElseThrow().codeLength())
        .sum();
  }

  private void write(ClassBuilder type) {
    type.withFlags(ACC_FINAL).withSuperclass(CODE);
    type.withMethodBody(
        ConstantDescs.INIT_NAME,
        ConstantDescs.MTD_void,
        0,
        code ->
            code.aload(0)
                .invokespecial(CODE, ConstantDescs.INIT_NAME, ConstantDescs.MTD_void)
                .return_());
    for (int i = 0; i <= ARGUMENTS_MAX; i++) {
      int count = i;
      type.withMethodBody(
          "call",
          callType(objects(count)),
          ACC_PUBLIC,
          code -> forwardArguments(new Assembler(code, constants), count));
    }
    type.withMethodBody(
        "call",
        callType(List.of(ARRAY)),
        ACC_PUBLIC,
        code -> forwardArray(new Assembler(code, constants)));
    NumericVariables numeric = new NumericVariables(function);
    type.withMethodBody(
        RUN,
        runType,
        ACC_STATIC,
        code -> new FunctionCompiler(code, constants, function, numeric).write(isArray));
    type.withMethodBody(
        ConstantDescs.CLASS_INIT_NAME,
        ConstantDescs.MTD_void,
        ACC_STATIC,
        code -> writeConstants(new Assembler(code, constants)));
    for (int i = 0; i < constants.size(); i++) {
      ClassDesc constant = Assembler.desc(constants.get(i).getClass());
      type.withField("c" + i, constant, ACC_STATIC | ACC_FINAL);
    }
  }

  /**
   * Emits code that forwards individual arguments. Missing arguments become nil, and extra ones are
   * dropped.
   */
  private void forwardArguments(Assembler form, int count) {
    form.code.aload(1);
    if (isArray) {
      form.array(count, i -> form.code.aload(2 + i));
    } else {
      for (int i = 0; i < function.parameters.size(); i++) {
        if (i < count) {
          form.code.aload(2 + i);
        } else {
          form.code.aconst_null();
        }
      }
    }
    form.code.invokestatic(Assembler.THIS, RUN, runType).areturn();
  }

  private void forwardArray(Assembler form) {
    form.code.aload(1);
    if (isArray) {
      form.code.aload(2);
    } else {
      for (int i = 0; i < function.parameters.size(); i++) {
        form.code.aload(2).loadConstant(i);
        form.call(ARGUMENT);
      }
    }
    form.code.invokestatic(Assembler.THIS, RUN, runType).areturn();
  }

  private void writeConstants(Assembler initializer) {
    var code = initializer.code;
    int values = initializer.newLocal(false);
    initializer.call(MAKE_LOOKUP);
    code.loadConstant(ConstantDescs.DEFAULT_NAME).loadConstant(ARRAY);
    initializer.call(CLASS_DATA);
    code.checkcast(ARRAY).astore(values);
    for (int i = 0; i < constants.size(); i++) {
      ClassDesc constant = Assembler.desc(constants.get(i).getClass());
      code.aload(values).loadConstant(i).aaload().checkcast(constant);
      code.putstatic(Assembler.THIS, "c" + i, constant);
    }
    code.return_();
  }

  private static List<ClassDesc> objects(int count) {
    return Collections.nCopies(count, ConstantDescs.CD_Object);
  }

  private static MethodTypeDesc callType(List<ClassDesc> parameters) {
    return MethodTypeDesc.of(ConstantDescs.CD_Object, CLOSURE)
        .insertParameterTypes(1, parameters.toArray(ClassDesc[]::new));
  }
}
