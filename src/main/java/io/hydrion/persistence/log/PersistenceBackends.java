package io.hydrion.persistence.log;

import io.hydrion.util.SettingsView;
import java.util.List;
import java.util.ServiceLoader;
import java.util.function.Function;

/** The persistence backends found on the class path. */
public final class PersistenceBackends {
  public static final List<PersistenceBackend> ALL =
      ServiceLoader.load(PersistenceBackend.class, PersistenceBackend.class.getClassLoader())
          .stream()
          .map(ServiceLoader.Provider::get)
          .toList();

  private PersistenceBackends() {}

  /** Returns the directory names of all persistence backends. */
  public static List<String> directoryNames(SettingsView settings) {
    return ALL.stream().map(backend -> backend.directoryName(settings)).toList();
  }

  /**
   * Returns the persistence backend with this name.
   *
   * @param error creates the exception to throw if there is none
   */
  public static PersistenceBackend named(String name, Function<String, RuntimeException> error) {
    for (PersistenceBackend backend : ALL) {
      if (backend.name().equalsIgnoreCase(name)) {
        return backend;
      }
    }
    String known = String.join(", ", ALL.stream().map(PersistenceBackend::name).toList());
    throw error.apply("unknown log-format '" + name + "'; known are: " + known);
  }
}
