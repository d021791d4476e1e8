package io.hydrion.execution.session;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.ManualClock;
import java.util.Set;
import org.junit.jupiter.api.Test;

class PendingLoginsTest {
  private static final int SHARE = 200_000;

  private final ManualClock clock = new ManualClock();
  private final PendingLogins logins = new PendingLogins(clock, SHARE);

  private Session connect(long bytes) {
    Session session =
        new Session(
            1, new NoOutput(), new SessionAddresses("127.0.0.1:1", "127.0.0.1:2", true, false), 0);
    logins.begin(session, true);
    requireNonNull(session.auth().pendingLogin()).hold(bytes);
    return session;
  }

  @Test
  void beyondTheShare_largeOnesAreClosedFirst_andThenTheOldest() {
    Session oldest = connect(50_000);
    Session large = connect(100_000);
    Session third = connect(60_000);
    assertThat(large.isCutOff()).isTrue();
    assertThat(oldest.isCutOff()).isFalse();
    connect(60_000);
    connect(60_000);
    assertThat(oldest.isCutOff()).isTrue();
    assertThat(third.isCutOff()).isFalse();
    assertThat(logins.closedCount()).isEqualTo(2);
  }

  @Test
  void closedOnes_countUntilTheyHaveEnded() {
    Session first = connect(SHARE + 1);
    Session second = connect(SHARE - 10_000);
    assertThat(logins.mayRead(2000)).isFalse();
    assertThat(logins.mayRead(200)).isTrue();
    Session third = connect(2 * SHARE);
    assertThat(third.isCutOff()).isTrue();
    assertThat(connect(1000).isCutOff()).isFalse();
    assertThat(connect(10_000).isCutOff()).isTrue();
    assertThat(logins.mayRead(200)).isFalse();
    third.auth().endPendingLogin();
    first.auth().endPendingLogin();
    second.auth().endPendingLogin();
    assertThat(logins.bytes()).isEqualTo(11_000);
    assertThat(logins.mayRead(2000)).isTrue();
  }

  @Test
  void deadline_closesOnlyThoseThatStillWait() {
    Session silent = connect(0);
    Session loggedIn = connect(0);
    Session probe = connect(0);
    clock.advanceMillis(999);
    loggedIn.auth().endPendingLogin();
    requireNonNull(probe.auth().pendingLogin()).renew();
    logins.closeOverdue(1000);
    assertThat(silent.isCutOff()).isFalse();
    clock.advanceMillis(1);
    logins.closeOverdue(1000);
    assertThat(silent.isCutOff()).isTrue();
    assertThat(loggedIn.isCutOff() || probe.isCutOff()).isFalse();
  }

  @Test
  void beginningAgain_asResetDoes_leavesNothingBehindAfterTheLogin() {
    Session session = connect(100);
    logins.begin(session, true);
    session.auth().endPendingLogin();
    clock.advanceMillis(1000);
    logins.closeOverdue(1000);
    assertThat(session.isCutOff()).isFalse();
    assertThat(logins.bytes()).isZero();
  }

  @Test
  void guest_hasNoDeadline_andDoesNotShieldLaterConnections() {
    Session guest =
        new Session(
            1, new NoOutput(), new SessionAddresses("127.0.0.1:1", "127.0.0.1:2", true, false), 0);
    logins.beginGuest(guest);
    Session silent = connect(0);
    clock.advanceMillis(1000);
    logins.closeOverdue(1000);
    assertThat(guest.isCutOff()).isFalse();
    assertThat(silent.isCutOff()).isTrue();
  }

  @Test
  void closeOldest_skipsThoseThatHaveNoPlaceToGive() {
    Session refused =
        new Session(
            1, new NoOutput(), new SessionAddresses("127.0.0.1:1", "127.0.0.1:2", true, false), 0);
    logins.begin(refused, false);
    Session admitted = connect(0);
    assertThat(logins.closeOldest(Set.of())).isTrue();
    assertThat(admitted.isCutOff()).isTrue();
    assertThat(logins.closeOldest(Set.of())).isFalse();
  }
}
