package io.hydrion.module.table.tool;

import io.hydrion.module.table.gpu.SelfTest;
import io.hydrion.tool.Tool;
import io.hydrion.util.text.Spelling;
import java.io.PrintStream;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Runs the self-test of the GPU without a server. */
@Command(
    name = "gpu",
    description =
        "Compares each kernel on this machine's GPU with the CPU, as a server does before it"
            + " uses the GPU. The exit status is 0 if it passes.")
public final class GpuTool extends Tool {
  @Parameters(paramLabel = "check")
  private String task = "";

  public GpuTool(PrintStream out) {
    super(out);
  }

  @Override
  protected @Nullable String validate() {
    return task.equals("check")
        ? null
        : "no task " + task + Spelling.suggestion(task, List.of("check"));
  }

  @Override
  protected int run() {
    return SelfTest.check(line -> out.print(line + "\n")) ? 0 : 1;
  }
}
