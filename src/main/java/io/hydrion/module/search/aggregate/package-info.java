/**
 * The aggregation pipeline that FT.AGGREGATE and FT.HYBRID run on their query's results. It does
 * not depend on the index or the server.
 *
 * <pre>{@code
 * AggregateSteps steps = new AggregateSteps();
 * for (int at = 3; at < words.size(); ) {
 *   int next = steps.parse(words, at);      // LOAD, GROUPBY, SORTBY, APPLY, FILTER or LIMIT
 *   at = next > at ? next : parseOwnOption(words, at);
 * }
 * AggregatePlan plan = steps.plan(attributes::get, List.of("__score", "distance"));
 * RowSource documents = ...;                // for each match, a value for each of plan.loads()
 * try (AggregateRun run = plan.start(documents, budget, random)) {
 *   run.read(Long.MAX_VALUE).writeTo(out);  // a cursor keeps the run, and reads until isDone()
 * }
 * }</pre>
 *
 * <p>FT.HYBRID first merges its two result lists with {@link RankFusion}, and then uses {@link
 * AggregateSteps#planHybrid} and {@link AggregatePage#writeHybridTo}. FT.CREATE's FILTER is a
 * {@link SearchExpression}. In a cluster, each node makes the same plan from the same arguments,
 * and sends its source rows through {@link RowCodec}; all steps run on the node that was asked.
 *
 * <p>Arguments and names are strings with one character per byte, as {@code Bytes.string} makes
 * them. Errors are {@code CommandError}s with the text of the reply. Plans, expressions, fusions
 * and values are immutable. A run belongs to one thread at a time.
 */
@NullMarked
package io.hydrion.module.search.aggregate;

import org.jspecify.annotations.NullMarked;
