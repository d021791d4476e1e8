package io.hydrion.testing;

import io.hydrion.HydrionClient;
import io.hydrion.config.Config;
import java.nio.file.Path;

/** Helpers for tests of servers that persist their keys in a directory. */
public final class KeptServers {
  private KeptServers() {}

  /**
   * Configures a server on a free loopback port, with DEBUG enabled and no save points.
   *
   * @param settings further directives, as alternating names and values
   */
  public static Config config(Path directory, String... settings) {
    Config.Builder config = Config.builder().port(0).bind("127.0.0.1").dir(directory);
    config.set("enable-debug-command", "yes").set("save", "");
    for (int i = 0; i < settings.length; i += 2) {
      config.set(settings[i], settings[i + 1]);
    }
    return config.build();
  }

  /**
   * Configures a test server with two lists of directives, applying {@code settings} before {@code
   * more}.
   */
  public static Config config(Path directory, String[] settings, String... more) {
    String[] all = new String[settings.length + more.length];
    System.arraycopy(settings, 0, all, 0, settings.length);
    System.arraycopy(more, 0, all, settings.length, more.length);
    return config(directory, all);
  }

  /** Runs a command and returns its reply as a string. */
  public static String run(HydrionClient client, String... words) {
    return String.valueOf(CommandTest.run(client, words));
  }

  /** Returns a field of the INFO reply. */
  public static String info(HydrionClient client, String field) {
    String all = run(client, "INFO");
    int at = all.indexOf("\r\n" + field + ":") + field.length() + 3;
    return all.substring(at, all.indexOf('\r', at));
  }
}
