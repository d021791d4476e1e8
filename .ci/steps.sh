#!/usr/bin/env bash
# What .ci/run and .ci/nightly share. A step is a function. It runs in a shell of its own, ends at its first
# error, and what it prints is shown only then.
set -euo pipefail

script=$(readlink -f "$0")
root=$(cd "$(dirname "$script")/.." && pwd -P)
cd "$root"
work=$(mktemp -d)

# Prints the processes below this script, parents first. It leaves out those in the list $1, and all below them.
descendants() {
  { ps -e -o pid=,ppid= 2>/dev/null || true; } | awk -v top=$$ -v spared=" $1 " '
    function list(parent, each) {
      for (each in parents) if (parents[each] == parent && !index(spared, " " each " ")) { printf "%s ", each; list(each) }
    }
    { parents[$1] = $2 }
    END { list(top) }'
}

# A run that is stopped leaves no lane or server behind. A process that was there before, such as a reader of the output, stays.
inherited=$(descendants '')
trap 'kill $(descendants "$inherited") 2>/dev/null || true; rm -rf "$work"' EXIT
logs=$root/target/ci
java_home=$(./hydrion java-home)
# Each lane is a niceness and the steps that run one after another with it, beside the other steps.
# A step that is in several lanes runs in the one that reaches it first.
lanes=()

# The script's first comment is its help, and names its steps in their order.
usage() {
  sed -n '/^# shellcheck/q; 2,$s/^# \{0,1\}//p' "$script"
  [ "$1" = --help ] || { printf '\nnot understood: %s\n' "$1" >&2 && exit 2; }
  exit 0
}
mapfile -t all_steps < <(sed -n 's/^#   \([a-z][a-z-]*\)  .*/\1/p' "$script")

# Adds to the numbers of passed, failed and skipped tests.
count() { printf '%s %d %d %d\n' "$step" "$@" >>"$work/counts"; }
ok() { count 1 0 0 && printf 'ok: %s\n' "$*"; }
skip() { count 0 0 1 && printf 'skipped: %s\n' "$*"; }
fail() { printf 'not ok: %s\n' "$*" && exit 1; }

mark_done() { printf '%s\n' "$*" >>"$work/done"; }

# Runs a command unless a step before has done so with success.
once() {
  ! grep -qsxF "$*" "$work/done" || return 0
  "$@"
  mark_done "$@"
}

# The Debian packages that the steps need. A script may add its own.
packages=(redis-server redis-tools tcl tcl-tls openssl dpkg-dev shellcheck lua5.1 g++ libfaketime nftables
  iproute2 procps python3 python3-yaml e2fsprogs chromium chromium-driver curl prometheus haproxy
  postgresql postgresql-client python3-psycopg python3-psycopg2 python3-sqlalchemy python3-pandas)
command -v npm >/dev/null || packages+=(nodejs npm)

install_programs() {
  local missing=() package as_root=()
  for package in "${packages[@]}"; do
    dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q 'ok installed' || missing+=("$package")
  done
  if [ ${#missing[@]} -gt 0 ]; then
    [ "$(id -u)" -eq 0 ] || as_root=(sudo)
    "${as_root[@]}" apt-get update -qq
    "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}"
  fi
  # Debian starts the services that it has just installed. Only their programs are wanted.
  for package in redis-server prometheus haproxy postgresql; do
    [[ " ${missing[*]} " != *" $package "* ]] || "${as_root[@]}" service "$package" stop || true
  done
  src/test/compat/reference # what the tests compare with
  src/test/postgres/install
}

maven() { JAVA_HOME=$java_home MAVEN_OPTS="--sun-misc-unsafe-memory-access=allow -XX:TieredStopAtLevel=1 ${MAVEN_OPTS:-}" mvn -B -ntp "$@"; }

free_port() {
  local port
  while :; do
    port=$((20000 + RANDOM % 12000))
    (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null || break
  done
  printf '%d' "$port"
}

# Runs a command that runs Surefire, and counts its tests.
counting_tests() {
  local status=0 tests failures errors skipped
  "$@" 2>&1 | sed -u 's/\x1b\[[0-9;]*m//g' | tee "$work/$step.out" || status=$? # without colours
  while read -r tests failures errors skipped; do
    count $((tests - failures - errors - skipped)) $((failures + errors)) "$skipped"
  done < <(grep -aE 'Tests run: .* Skipped: [0-9]+$' "$work/$step.out" | tr -c '0-9\n' ' ')
  return "$status"
}

# Runs the JUnit tests that a tag expression selects, with more options for Maven.
junit() {
  once maven test-compile
  # A background job ignores SIGINT, and so would the servers that the tests start.
  counting_tests env --default-signal JAVA_HOME="$java_home" mvn -B -ntp surefire:test -Dgroups="$1" "${@:2}"
}

# Runs a command that ends with a line "NAME: N passed, N failed, N skipped", and counts those.
counting_summary() {
  local status=0 passed failed skipped
  "$@" | tee "$work/$step.out" || status=$?
  read -r passed failed skipped < <(grep -aE '^[a-z]+: [0-9]+ passed' "$work/$step.out" | tr -c '0-9\n' ' ')
  count "$passed" "$failed" "$skipped"
  return "$status"
}

# Runs Redis's own suite with the options of redis-tcl.
redis_tcl() { counting_summary src/test/compat/redis-tcl "$@"; }

# Runs a cluster under faults, with the options of benchmarks/cluster.
cluster_history() {
  if ip link add hydrion-check type bridge; then
    ip link del hydrion-check
    ./hydrion build cluster
    HYDRION_CMD="$root/hydrion server --dev --io-threads ${io_threads:-2}" benchmarks/cluster --logs "$logs/$step" "$@"
    ok "a cluster under faults: $*"
  else
    skip 'a cluster under faults: no network namespaces here'
  fi
}

# Prints the counts of a step, or of all.
totals() {
  awk -v step="${1:-}" 'step == "" || $1 == step { p += $2; f += $3; s += $4 }
    END { printf "%d passed, %d failed, %d skipped\n", p, f, s }' "$work/counts"
}

has_no_failure() { [[ $(totals "${1:-}") == *' 0 failed'* ]]; }

run_step() {
  local step=$1 began=$SECONDS status verdict=ok TIMEFORMAT='%0U + %0S'
  set +e
  { time { (
    set -e
    # The README's command must work before anything is installed.
    # A step in the background may be installing too, so the steps take turns.
    [ "$step" = verify ] || { flock 9; once install_programs 9>&-; } 9>"$work/install.lock"
    "$step"
  ) </dev/null >"$logs/$step.log" 2>&1; }; } 2>"$work/$step.cpu"
  status=$?
  set -e
  if [ "$status" -ne 0 ]; then
    verdict=FAILED
    ! has_no_failure "$step" || count 0 1 0
    printf '\n== the end of target/ci/%s.log\n%s\n\n' "$step" "$(tail -n 400 "$logs/$step.log")"
  fi
  printf '%-6s %-12s %5d s %5d s of CPU   %s\n' "$verdict" "$step" "$((SECONDS - began))" "$(($(tail -n 1 "$work/$step.cpu")))" "$(totals "$step")"
  after_step "$((SECONDS - began))"
}

run_lane() {
  local each
  renice -n "$1" -p "$BASHPID" >/dev/null || true # only root may lower the niceness of a run
  for each in "${@:2}"; do
    if mkdir "$work/$each.taken" 2>/dev/null; then run_step "$each"; fi
  done
}

# Starts the lane that begins with the step $1, if there is one.
start_lane() {
  local lane words
  for lane in "${lanes[@]}"; do
    read -ra words <<<"$lane"
    [ "${words[1]}" != "$1" ] || { run_lane "${words[@]}" & lane_jobs+=("$! $1"); }
  done
}

# Runs the steps that are named, or all, up to the first that fails, unless $keep_going is set.
# In a run of all, a lane starts when its first step is reached.
# The script defines after_step, which is called with the seconds that $step has taken. The function that
# $after_run names is called at the end, with the named steps.
run_steps() {
  local step steps=("$@") job lane_jobs=()
  [ $# -gt 0 ] || steps=("${all_steps[@]}")
  for step in "${steps[@]}"; do [[ $step != *' '* && " ${all_steps[*]} " == *" $step "* ]] || usage "$step"; done
  mkdir -p "$logs"
  touch "$work/counts"
  for step in "${steps[@]}"; do
    if [ $# -gt 0 ] || [[ " ${lanes[*]} " != *" $step "* ]]; then
      run_step "$step"
    else
      start_lane "$step"
    fi
    [ -n "${keep_going:-}" ] || has_no_failure || break
  done
  for job in "${lane_jobs[@]}"; do
    step=${job#* }
    wait "${job% *}" || { count 0 1 0 && echo "FAILED the lane of $step has ended before its last step"; }
  done
  "${after_run:-true}" "$@"
  printf '\n%d minutes\n%s\n' "$(((SECONDS + 30) / 60))" "$(totals)"
  has_no_failure
}
