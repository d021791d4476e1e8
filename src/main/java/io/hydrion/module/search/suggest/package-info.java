/**
 * Suggestions for auto-completion. A {@link SuggestionDictionary} is the value of a key, and is
 * guarded by the lock of its shard. It keeps each {@link Suggestion} in a {@link SuggestionTree},
 * which is immutable, so copies and snapshots share it.
 */
@NullMarked
package io.hydrion.module.search.suggest;

import org.jspecify.annotations.NullMarked;
