package io.hydrion.module.table.sql;

import java.util.List;
import org.apache.calcite.plan.RelTraitSet;
import org.apache.calcite.rel.RelNode;
import org.apache.calcite.rel.RelWriter;
import org.apache.calcite.rel.SingleRel;

/** Marks the right input of a join that refers to the columns of the left one. */
final class Lateral extends SingleRel {
  final OuterValues outer;

  Lateral(RelNode input, OuterValues outer) {
    super(input.getCluster(), input.getCluster().traitSet(), input);
    this.outer = outer;
  }

  @Override
  public RelNode copy(RelTraitSet traits, List<RelNode> inputs) {
    return new Lateral(inputs.getFirst(), outer);
  }

  @Override
  public RelWriter explainTerms(RelWriter terms) {
    return super.explainTerms(terms).item("outer", outer);
  }
}
