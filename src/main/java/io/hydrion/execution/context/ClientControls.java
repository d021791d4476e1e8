package io.hydrion.execution.context;

import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.state.Pause;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.security.acl.Users;
import io.hydrion.security.audit.AuditLog;
import io.hydrion.security.limits.RateLimiter;

/**
 * The permissions and limits that apply to clients. The dispatcher applies them to commands; a
 * module needs them only if it serves clients in another way, such as gRPC. Thread-safe.
 */
public interface ClientControls {
  CommandTable commands();

  Users users();

  AuditLog audit();

  RateLimiter rateLimiter();

  ClientMemory clientMemory();

  ServerFlags flags();

  Pause pause();
}
