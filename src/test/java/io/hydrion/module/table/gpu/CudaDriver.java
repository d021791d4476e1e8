package io.hydrion.module.table.gpu;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.hydrion.testing.Program;
import io.hydrion.testing.TestSeed;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.condition.OS;

/**
 * Provides the CUDA driver for GPU tests. By default this is an emulator that g++ compiles from the
 * kernel sources; {@code -Dhydrion.gpu=true} selects the real driver. GPU tests need the tag {@code
 * gpu}, which runs them in a JVM that has not yet looked for a driver.
 */
final class CudaDriver {
  private static final Path SOURCES = Path.of("gpu");
  private static final String NAME = "libcuda.so.1";
  private static boolean isLoaded;

  private CudaDriver() {}

  /**
   * Loads the emulator under the CUDA driver's library name, so that the Java binding links against
   * it.
   */
  @SuppressWarnings("restricted")
  static synchronized void install() {
    if (isLoaded) {
      return;
    }
    Path folder = Path.of("target/gpu").toAbsolutePath(); // the output of ./hydrion build gpu
    if (isEmulated()) {
      assumeTrue(
          OS.LINUX.isCurrentOs() && System.getProperty("os.arch").equals("amd64"),
          "the emulator needs Linux for x86-64");
      Path emulator = build();
      System.load(emulator.toString());
      folder = emulator.getParent();
      setSeed(TestSeed.get());
    }
    System.setProperty("org.bytedeco.javacpp.platform.preloadpath", folder.toString());
    System.setProperty(Driver.FOLDER, folder.toString());
    isLoaded = true;
  }

  static boolean isEmulated() {
    return !Boolean.getBoolean("hydrion.gpu");
  }

  /** Returns whether this JVM can find a CUDA driver. */
  @SuppressWarnings("restricted")
  static boolean exists() {
    try (Arena arena = Arena.ofConfined()) {
      return SymbolLookup.libraryLookup(NAME, arena).find("cuInit").isPresent();
    } catch (IllegalArgumentException e) {
      return false;
    }
  }

  /** Sets the memory size of the emulated GPU. */
  static void setMemory(long bytes) {
    set("emulatorSetMemory", bytes);
  }

  static void setProcessors(int processors) {
    set("emulatorSetProcessors", processors);
  }

  /** Sets the seed that determines the order in which the GPU emulator runs threads and blocks. */
  static void setSeed(long seed) {
    set("emulatorSetSeed", seed);
  }

  private static void set(String name, long value) {
    try {
      function(name, FunctionDescriptor.ofVoid(ValueLayout.JAVA_LONG)).invokeExact(value);
    } catch (Throwable e) {
      throw new LinkageError(name, e);
    }
  }

  /**
   * Makes the named kernel, atomic function or driver function of the GPU emulator faulty, and
   * restores all others.
   */
  static void setBroken(String name) throws Throwable {
    try (Arena arena = Arena.ofConfined()) {
      function("emulatorBreak", FunctionDescriptor.ofVoid(ValueLayout.ADDRESS))
          .invokeExact(arena.allocateFrom(name));
    }
  }

  /** Reads one of the GPU emulator's counters by calling the named function. */
  static long count(String name) throws Throwable {
    return (long) function(name, FunctionDescriptor.of(ValueLayout.JAVA_LONG)).invokeExact();
  }

  @SuppressWarnings("restricted")
  private static MethodHandle function(String name, FunctionDescriptor type) {
    MemorySegment address = SymbolLookup.libraryLookup(NAME, Arena.global()).findOrThrow(name);
    return Linker.nativeLinker().downcallHandle(address, type);
  }

  /**
   * Compiles the GPU emulator, and creates stand-ins for the files that gpu/build would produce.
   */
  private static Path build() {
    try {
      Path folder = Files.createTempDirectory("hydrion-gpu");
      Path to = folder.resolve("emulator.so");
      folder.toFile().deleteOnExit(); // deleteOnExit runs in reverse order, so the folder goes last
      to.toFile().deleteOnExit();
      // The kernels are compiled into the emulator, which checks only the magic number of the
      // kernel binary.
      Files.write(folder.resolve("kernels.fatbin"), HexFormat.of().parseHex("50ed55ba"))
          .toFile()
          .deleteOnExit();
      folder.resolve("libcudart.so.13").toFile().deleteOnExit();
      String failure = run(SOURCES.resolve("stub").toString(), folder.toString());
      failure +=
          run(
              Program.GXX.path().toString(),
              "-std=c++17",
              "-O2",
              "-fPIC",
              "-shared",
              "-Wl,-soname," + NAME,
              "-U_FORTIFY_SOURCE", // the fortified longjmp refuses to switch stacks
              "-Wno-unknown-pragmas",
              "-o",
              to.toString(),
              SOURCES.resolve("emulator/emulator.cpp").toString());
      if (!failure.isEmpty()) {
        throw new AssertionError(failure);
      }
      return to;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Runs a command and returns its output if it fails, or an empty string if it succeeds. */
  private static String run(String... command) throws IOException {
    Process process = new ProcessBuilder(List.of(command)).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    try {
      int status = process.waitFor();
      return status == 0 ? "" : "exit status " + status + "\n" + output;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException(e);
    }
  }
}
