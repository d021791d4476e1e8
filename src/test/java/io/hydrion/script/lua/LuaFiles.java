package io.hydrion.script.lua;

import io.hydrion.script.lua.jit.JitCompiler;
import io.hydrion.script.lua.parser.Chunk;
import io.hydrion.script.lua.stdlib.BaseLibrary;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.RecordComponent;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Runs Lua programs and captures their output. */
final class LuaFiles {
  private static final long MEMORY = 256 << 20;

  private LuaFiles() {}

  /** Reads a test resource as a Latin-1 string. */
  static String resource(String name) {
    try (InputStream in = LuaFiles.class.getResourceAsStream("/lua/" + name)) {
      return new String(in.readAllBytes(), StandardCharsets.ISO_8859_1);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static LuaState state() {
    return BaseLibrary.newState(new LuaMemory(() -> MEMORY));
  }

  static Chunk parse(String source, String name) {
    return Chunk.parse(source.getBytes(StandardCharsets.ISO_8859_1), name);
  }

  /**
   * Runs a Lua program and returns the lines that it outputs with {@code write} and {@code print}.
   *
   * @param isCompiled whether its functions, including those that it loads, are compiled before
   *     they run
   */
  static List<String> run(String source, String name, boolean isCompiled) {
    LuaState state = ExpressionGenerator.newState();
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    define(state, "write", args -> write(state, out, args, ""));
    define(
        state,
        "print",
        args -> {
          write(state, out, args, "\t");
          return write(state, out, new Object[] {LuaString.of("\n")}, "");
        });
    if (isCompiled) {
      define(
          state,
          "loadstring",
          args -> {
            try {
              String text = LuaArguments.string(args, 0).toString();
              String chunk = args.length > 1 ? LuaArguments.string(args, 1).toString() : text;
              return compiled(parse(text, chunk)).load(state);
            } catch (LuaError e) {
              return new Object[] {null, e.value()};
            }
          });
    }
    Chunk chunk = parse(source, name);
    try {
      state.run((isCompiled ? compiled(chunk) : chunk).load(state));
    } catch (LuaError e) {
      write(state, out, new Object[] {LuaString.of("error: " + e.getMessage() + "\n")}, "");
    }
    return out.toString(StandardCharsets.ISO_8859_1).lines().toList();
  }

  private static void define(
      LuaState state, String name, java.util.function.Function<Object[], Object> body) {
    state.globals().put(LuaString.of(name), LuaFunction.of((s, args) -> body.apply(args)));
  }

  private static Object write(
      LuaState state, ByteArrayOutputStream out, Object[] args, String between) {
    for (int i = 0; i < args.length; i++) {
      out.writeBytes((i == 0 ? "" : between).getBytes(StandardCharsets.ISO_8859_1));
      out.writeBytes(Operations.toString(state, args[i]).bytes());
    }
    return LuaFunction.NONE;
  }

  /** Compiles all functions of a program. */
  static Chunk compiled(Chunk chunk) {
    compile(chunk.prototype);
    return chunk;
  }

  private static void compile(Object syntax) {
    if (syntax instanceof Prototype prototype) {
      JitCompiler.compile(prototype);
      compile(prototype.function.body);
    } else if (syntax instanceof List<?> list) {
      list.forEach(LuaFiles::compile);
    } else if (syntax instanceof Record node) {
      for (RecordComponent part : node.getClass().getRecordComponents()) {
        try {
          part.getAccessor().setAccessible(true);
          compile(part.getAccessor().invoke(node));
        } catch (ReflectiveOperationException e) {
          throw new LinkageError(e.getMessage(), e);
        }
      }
    }
  }
}
