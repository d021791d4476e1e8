package io.hydrion.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.TestSeed;
import java.util.LongSummaryStatistics;
import java.util.Random;
import org.junit.jupiter.api.Test;

class CreditAccountTest {
  @Test
  void sum_isACloseUpperBound_thatRarelyChanges() {
    LongSummaryStatistics charges = new LongSummaryStatistics();
    CreditAccount account = new CreditAccount(charges);
    Random random = new Random(TestSeed.get());
    account.add(1_000_000);
    for (int i = 0; i < 10_000; i++) {
      account.add(random.nextInt(-100, 101));
      assertThat(charges.getSum() - account.used()).isBetween(0L, (long) CreditAccount.CREDIT_MAX);
    }
    assertThat(charges.getCount()).isLessThan(100);
    account.add(-account.used());
    assertThat(charges.getSum()).isZero();
  }
}
