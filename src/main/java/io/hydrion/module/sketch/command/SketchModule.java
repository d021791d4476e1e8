package io.hydrion.module.sketch.command;

import static io.hydrion.config.DirectiveTypes.fraction;
import static io.hydrion.config.DirectiveTypes.integer;

import io.hydrion.config.Directive;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.ServerModule;
import io.hydrion.module.sketch.BloomValue;
import io.hydrion.module.sketch.CountMinValue;
import io.hydrion.module.sketch.CuckooValue;
import io.hydrion.module.sketch.TDigestValue;
import io.hydrion.module.sketch.TopKValue;
import io.hydrion.store.object.ObjectType;
import java.util.List;

/** Filters and sketches, as in RedisBloom. */
public final class SketchModule implements ServerModule {
  public static final Directive<Double> BF_ERROR_RATE = fraction("bf-error-rate", "0.01");
  public static final Directive<Integer> BF_INITIAL_SIZE =
      integer("bf-initial-size", 1, 1 << 30, 100);
  public static final Directive<Integer> BF_EXPANSION_FACTOR =
      integer("bf-expansion-factor", 0, 32_768, 2);
  public static final Directive<Integer> CF_BUCKET_SIZE = integer("cf-bucket-size", 1, 255, 2);
  public static final Directive<Integer> CF_INITIAL_SIZE =
      integer("cf-initial-size", 4, 1 << 30, 1024);
  public static final Directive<Integer> CF_MAX_ITERATIONS =
      integer("cf-max-iterations", 1, 65_535, 20);
  public static final Directive<Integer> CF_EXPANSION_FACTOR =
      integer("cf-expansion-factor", 0, 32_768, 1);
  public static final Directive<Integer> CF_MAX_EXPANSIONS =
      integer("cf-max-expansions", 1, 65_536, 32);

  @Override
  public String name() {
    return "bf";
  }

  @Override
  public int version() {
    return 8_00_08;
  }

  @Override
  public List<ObjectType> types() {
    return List.of(
        BloomValue.TYPE, CuckooValue.TYPE, CountMinValue.TYPE, TopKValue.TYPE, TDigestValue.TYPE);
  }

  @Override
  public List<Directive<?>> directives() {
    return Directive.declaredIn(SketchModule.class);
  }

  @Override
  public void load(ModuleContext context) {
    context.addCommands(BloomCommands.TABLE);
    context.addCommands(CuckooCommands.TABLE);
    context.addCommands(CountMinCommands.TABLE);
    context.addCommands(TopKCommands.TABLE);
    context.addCommands(TDigestCommands.TABLE);
  }
}
