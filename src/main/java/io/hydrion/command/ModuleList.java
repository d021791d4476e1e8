package io.hydrion.command;

import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.protocol.spec.ModuleInfo;

/** The list of modules in the replies of MODULE LIST and HELLO. */
public final class ModuleList {
  private ModuleList() {}

  public static void write(CommandTable commands, RespWriter out) {
    out.array(commands.modules().size());
    for (ModuleInfo module : commands.modules()) {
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
