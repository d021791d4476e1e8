package io.hydrion.module.json.path;

import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonCursor;
import org.jspecify.annotations.Nullable;

/**
 * A value, and where it is in its document.
 *
 * @param parent null for the root
 * @param index its place among the members of the parent
 * @param depth how many arrays and objects it is in
 */
public record PathMatch(Json value, @Nullable PathMatch parent, int index, int depth) {
  static PathMatch root(Json document) {
    return new PathMatch(document, null, 0, 0);
  }

  /** Returns a match for the child of this value at the cursor's position. */
  PathMatch child(JsonCursor member) {
    return new PathMatch(member.value(), this, member.index(), depth + 1);
  }

  /** Returns the child indexes that lead from the document root to this value. */
  int[] location() {
    int[] indexes = new int[depth];
    for (PathMatch at = this; at.parent != null; at = at.parent) {
      indexes[at.depth - 1] = at.index;
    }
    return indexes;
  }
}
