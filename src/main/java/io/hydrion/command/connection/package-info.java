/** Commands about a client: HELLO, CLIENT, ACL, MULTI and pub/sub. */
@NullMarked
package io.hydrion.command.connection;

import org.jspecify.annotations.NullMarked;
