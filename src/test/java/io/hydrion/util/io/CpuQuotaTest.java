package io.hydrion.util.io;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CpuQuotaTest {
  @TempDir Path mount;

  private void write(String file, String text) throws IOException {
    Files.createDirectories(mount.resolve(file).getParent());
    Files.writeString(mount.resolve(file), text + "\n");
  }

  private double cores() {
    return CpuQuota.cores(mount.resolve("memberships"), mount);
  }

  @Test
  void version2_takesTheLowestQuotaOfAllAncestors() throws IOException {
    assertThat(cores()).isInfinite();
    write("memberships", "0::/pod/server");
    write("pod/server/cpu.max", "max 100000");
    assertThat(cores()).isInfinite();
    write("pod/cpu.max", "25000 100000");
    write("cpu.max", "200000 100000");
    assertThat(cores()).isEqualTo(0.25);
  }

  @Test
  void throttledTime_isThatOfTheGroupWithTheQuota() throws IOException {
    Path memberships = mount.resolve("memberships");
    write("memberships", "0::/pod/server");
    write("pod/server/cpu.stat", "throttled_usec 1");
    assertThat(CpuQuota.throttledNanos(memberships, mount).getAsLong()).isZero();
    write("pod/cpu.max", "25000 100000");
    write("pod/cpu.stat", "nr_throttled 3\nthrottled_usec 7");
    assertThat(CpuQuota.throttledNanos(memberships, mount).getAsLong()).isEqualTo(7000);

    write("memberships", "2:cpu:/");
    write("cpu/cpu.cfs_period_us", "100000");
    write("cpu/cpu.cfs_quota_us", "50000");
    write("cpu/cpu.stat", "nr_throttled 3\nthrottled_time 9");
    assertThat(CpuQuota.throttledNanos(memberships, mount).getAsLong()).isEqualTo(9);
  }

  @Test
  void version1_findsTheGroupOfAContainerAtTheRoot() throws IOException {
    write("memberships", "3:cpuset:/other\n2:cpu,cpuacct:/docker/1");
    write("cpu/cpu.cfs_period_us", "100000");
    write("cpu/cpu.cfs_quota_us", "-1");
    assertThat(cores()).isInfinite();
    write("cpu/cpu.cfs_quota_us", "50000");
    assertThat(cores()).isEqualTo(0.5);
  }
}
