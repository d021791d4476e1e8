#!/usr/bin/env bash
# The part of the launcher that only a checkout needs: it sets java_home, and builds the jars if they are stale.
# shellcheck disable=SC2154 # the launcher sets root, target and command

# Prints the places where a JDK may be, the preferred first, one a line.
java_homes() {
  local java
  [ -z "${HYDRION_JAVA_HOME:-}" ] || { printf '%s\n' "$HYDRION_JAVA_HOME" && return; }
  [ -z "${JAVA_HOME:-}" ] || printf '%s\n' "$JAVA_HOME"
  java=$(command -v java) && java=$(readlink -f "$java") && printf '%s\n' "${java%/bin/java}"
  [ ! -x /usr/libexec/java_home ] || /usr/libexec/java_home -v 25 2>/dev/null
  printf '%s\n' /usr/lib/jvm/* /usr/lib64/jvm/* /usr/java/* /usr/local/java/* /opt/java/* /opt/jdk* \
    "${SDKMAN_DIR:-${HOME:-/}/.sdkman}"/candidates/java/* "${HOME:-}"/.jdks/* \
    /Library/Java/JavaVirtualMachines/*/Contents/Home
}

# Sets java_home to the first that has the program $1, and a version that matches $2.
find_java() {
  while IFS= read -r java_home; do
    [ -x "$java_home/bin/$1" ] && grep -qsE "^JAVA_VERSION=\"($2)[.\"-]" "$java_home/release" && return
  done <<<"$(java_homes)"
  die "JDK 25 not found${HYDRION_JAVA_HOME:+ in $HYDRION_JAVA_HOME}; install one (adoptium.net, or SDKMAN:" \
    "sdk install java 25-tem, or macOS: brew install --cask temurin@25), or set HYDRION_JAVA_HOME to its folder"
}

# True if the file $1 is missing, or older than something in the other places.
older() { [ ! -f "$1" ] || [ -n "$(find "${@:2}" -newer "$1" -print | head -n 1)" ]; }

# Maven leaves a jar alone that would not change; .built is the time of the last check then.
stale() {
  [ ! -d "$target/lib" ] || [ ! -f "$target/hydrion.jar" ] ||
    { older "$target/hydrion.jar" "$root"/{src/main,pom.xml} && older "$target/.built" "$root"/{src/main,pom.xml}; }
}

# Turns Maven's log into a line for each step and for every 50 downloads, and its first errors.
progress() {
  local line downloads=0 errors=0
  while IFS= read -r line; do
    case $line in
      *'Downloaded from '*) [ $((++downloads % 50)) -ne 0 ] || say "$SECONDS s: $downloads files downloaded" ;;
      *'--- '*protobuf*) say "$SECONDS s: generating sources" ;;
      *'] Compiling '*) line=${line#*Compiling } && say "$SECONDS s: compiling ${line%% with *}" ;;
      *'Building jar'*) say "$SECONDS s: packing the jars" ;;
      '[ERROR]'*) [ $((++errors)) -gt 20 ] || say "$line" ;;
    esac
  done
}

build() {
  stale || return 0
  command -v mvn >/dev/null || die "Maven not found; install Maven 3.8 or newer (package maven) to build Hydrion once"
  case $(JAVA_HOME=$java_home mvn -v 2>/dev/null) in
    *'Apache Maven '[012].* | *'Apache Maven 3.'[0-7].*) die "Maven is too old; 3.8 or newer is needed to build" ;;
  esac
  say "building (first start, or the sources have changed); log: $target/build.log"
  JAVA_HOME=$java_home JAVA25_HOME=$java_home mvn -B -f "$root/pom.xml" -Dmaven.test.skip package </dev/null 2>&1 |
    tee "$target/build.log" | progress
  [ "${PIPESTATUS[0]}" -eq 0 ] || die "the build failed; see $target/build.log"
  touch "$target/.built"
}

if [ "$command" = java-home ]; then
  find_java javac 25
elif stale; then
  find_java javac 25
  mkdir -p "$target" 2>/dev/null
  [ -w "$target" ] || die "$target is not writable; build first, as its owner: ./hydrion build"
  locked "$target" build
else
  find_java java '2[5-9]|[3-9][0-9]'
fi
if [ -f "$target/gpu/kernels.fatbin" ] && older "$target/gpu/kernels.fatbin" "$root"/gpu/*.{h,cu}; then
  say "the GPU's kernels have changed; compile them again: ./hydrion build gpu"
  rm -f "$target/gpu/kernels.fatbin" || exit 1
fi
