/** Users, and which commands, keys and channels each of them may use: Redis's ACL. */
@NullMarked
package io.hydrion.security.acl;

import org.jspecify.annotations.NullMarked;
