package io.hydrion.persistence.lifecycle;

import static io.hydrion.config.Directives.LOG_FORMAT;

import io.hydrion.config.Settings;
import io.hydrion.persistence.log.PersistenceBackend;
import java.util.List;
import java.util.ServiceLoader;

/** The backends on Hydrion's class path. */
public final class PersistenceBackends {
  public static final List<PersistenceBackend> ALL =
      ServiceLoader.load(PersistenceBackend.class, PersistenceBackend.class.getClassLoader())
          .stream()
          .map(ServiceLoader.Provider::get)
          .toList();

  private PersistenceBackends() {}

  /**
   * The backend that {@code log-format} names.
   *
   * @throws io.hydrion.config.ConfigException when there is none
   */
  public static PersistenceBackend chosen(Settings settings) {
    String name = settings.get(LOG_FORMAT);
    for (PersistenceBackend backend : ALL) {
      if (backend.name().equalsIgnoreCase(name)) {
        return backend;
      }
    }
    String known = String.join(", ", ALL.stream().map(PersistenceBackend::name).toList());
    throw LOG_FORMAT.error("unknown log-format '" + name + "'; known are: " + known);
  }
}
