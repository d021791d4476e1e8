package io.hydrion.command;

import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Keyspace;
import io.hydrion.store.object.RedisModule;
import java.util.List;

/** The list of modules in the replies of MODULE LIST and HELLO. */
public final class ModuleList {
  private ModuleList() {}

  public static void write(Keyspace keyspace, RespWriter out) {
    List<RedisModule> modules = keyspace.types().modules();
    out.array(modules.size());
    for (RedisModule module : modules) {
      out.map(4);
      out.bulk("name");
      out.bulk(module.name());
      out.bulk("ver");
      out.integer(module.version());
      out.bulk("path");
      out.bulk("");
      out.bulk("args");
      out.array(0);
    }
  }
}
