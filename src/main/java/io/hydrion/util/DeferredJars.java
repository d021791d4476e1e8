package io.hydrion.util;

import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The heavy libraries, which the launcher leaves off the class path: those for SQL, Parquet, the
 * disk tier, the GPU and clusters (decision 139). pom.xml lists them. Thread-safe.
 */
public final class DeferredJars {
  private static final String FOLDER = "hydrion.deferred.jars";

  private DeferredJars() {}

  /**
   * Adds the deferred libraries to the class path, once. Does nothing if the server was not started
   * by the launcher.
   */
  public static synchronized void load() {
    String folder = System.getProperty(FOLDER);
    if (folder == null) {
      return;
    }
    ClassLoader loader = ClassLoader.getSystemClassLoader();
    try (DirectoryStream<Path> jars = Files.newDirectoryStream(Path.of(folder), "*.jar")) {
      // The method that java.lang.instrument specifies for a system class loader.
      Method append =
          loader.getClass().getDeclaredMethod("appendToClassPathForInstrumentation", String.class);
      append.setAccessible(true);
      for (Path jar : jars) {
        append.invoke(loader, jar.toString());
      }
    } catch (IOException | ReflectiveOperationException e) {
      throw new IllegalStateException("cannot load the libraries in " + folder, e);
    }
    System.clearProperty(FOLDER);
  }
}
