#!/usr/bin/env bash
# The part of the launcher that only a checkout needs: it sets java_home, and builds the jars if they are stale.
# shellcheck disable=SC2154 # the launcher sets root, target, command and java_versions

# Prints the places where Maven's toolchains plug-in looks for a JDK, one a line.
maven_java_homes() {
  local name home
  for name in "${!JAVA@}"; do [[ $name != *_HOME ]] || printf '%s\n' "${!name}"; done
  for home in /usr/{lib/jvm,lib64/jvm,java,jdk,local/java}/* /opt/java/* \
    "${HOME:-}"/{.sdkman/candidates/java,.jdks,.m2/jdks,.gradle/jdks,.jenv/versions,.jbang/cache/jdks,.jabba/jdk}/* \
    "${HOME:-}"/{.asdf,.local/share/mise}/installs/java/* {,"${HOME:-}"}/Library/Java/JavaVirtualMachines/*; do
    printf '%s\n' "$home" "$home/Contents/Home"
  done
  [ ! -r "${HOME:-}/.m2/toolchains.xml" ] || sed -n 's|.*<jdkHome>\(.*\)</jdkHome>.*|\1|p' "${HOME:-}/.m2/toolchains.xml"
}

# Prints all places where a JDK may be, the preferred first.
java_homes() {
  local java
  [ -z "${HYDRION_JAVA_HOME:-}" ] || { printf '%s\n' "$HYDRION_JAVA_HOME" && return; }
  [ -z "${JAVA_HOME:-}" ] || printf '%s\n' "$JAVA_HOME"
  java=$(command -v java) && java=$(readlink -f "$java") && printf '%s\n' "${java%/bin/java}"
  [ ! -x /usr/libexec/java_home ] || /usr/libexec/java_home -v 25 2>/dev/null
  maven_java_homes
  printf '%s\n' /opt/jdk* "${SDKMAN_DIR:-}"/candidates/java/* \
    {/opt/homebrew,/usr/local,/home/linuxbrew/.linuxbrew}/opt/openjdk*/libexec{,/openjdk.jdk/Contents/Home}
}

# Sets java_home to the first of the places $3, or of all, that has the program $1 and a version that matches $2.
find_java() {
  while IFS= read -r java_home; do
    has_java "$1" "$2" && return
  done <<<"${3:-$(java_homes)}"
  return 1
}

# The version that CI uses is preferred.
find_jdk() { find_java javac 25 || find_java javac "$java_versions"; }

has() { command -v "$1" >/dev/null; }

# Prints the command that installs what is missing: a JDK if $1 is not empty, and Maven if $2 is not.
install_command() {
  local sudo='sudo ' maven=${2:+ maven}
  [ "$EUID" -ne 0 ] || sudo=''
  if [ -n "$2" ] && has mvn; then # the system's Maven is too old
    sdkman_command "$@"
  elif has apt-get && apt_offers "$@"; then
    echo "${sudo}apt-get install${1:+ openjdk-25-jdk-headless}$maven"
  elif has dnf; then
    echo "${sudo}dnf install${1:+ java-25-openjdk-devel}$maven"
  elif has zypper; then
    echo "${sudo}zypper install${1:+ java-25-openjdk-devel}$maven"
  elif has pacman; then
    echo "${sudo}pacman -S${1:+ jdk-openjdk}$maven"
  elif has apk; then
    echo "${sudo}apk add${1:+ openjdk25-jdk}$maven"
  elif has brew; then
    echo "brew install${1:+ openjdk}$maven"
  else
    sdkman_command "$@"
  fi
}

# Debian 12 has no JDK 25, and Ubuntu 22.04 has Maven 3.6.
apt_offers() {
  { [ -z "$1" ] || apt-cache show openjdk-25-jdk-headless | grep -q '^Version'; } &&
    { [ -z "$2" ] || apt-cache show maven | grep -qE '^Version: (3\.([89]|[1-9][0-9])|[4-9])'; }
} 2>/dev/null

sdkman_command() {
  local folder=${SDKMAN_DIR:-${HOME:-}/.sdkman}
  [ -d "$folder" ] || printf 'curl -fsS https://get.sdkman.io | bash && '
  printf '. %q%s\n' "$folder/bin/sdkman-init.sh" "${1:+ && sdk install java}${2:+ && sdk install maven}"
}

# Ends with a message that names all that is missing. The arguments are those of install_command.
report_missing() {
  [ -z "$1" ] || say "JDK 25 or newer not found${HYDRION_JAVA_HOME:+ in HYDRION_JAVA_HOME ($HYDRION_JAVA_HOME)}." \
    "If you have one, set ${HYDRION_JAVA_HOME:+HYDRION_}JAVA_HOME to its folder."
  [ -z "$2" ] || say 'Maven 3.8 or newer not found.'
  die "To install what is missing, run:"$'\n'"  $(install_command "$@")"
}

require_build_tools() {
  local jdk='' maven=''
  find_jdk || jdk=missing
  has mvn || maven=missing
  case $(JAVA_HOME=${java_home:-${JAVA_HOME:-}} mvn -v 2>/dev/null) in
    *'Apache Maven '[012].* | *'Apache Maven 3.'[0-7].*) maven=old ;;
  esac
  [ -z "$jdk$maven" ] || report_missing "$jdk" "$maven"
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
  say "building (first start, or the sources have changed); log: $target/build.log"
  JAVA_HOME=$java_home JAVA25_HOME=$java_home mvn -B -f "$root/pom.xml" -Dmaven.test.skip package </dev/null 2>&1 |
    tee "$target/build.log" | progress
  [ "${PIPESTATUS[0]}" -eq 0 ] || die "the build failed; see $target/build.log"
  touch "$target/.built"
}

if [ "$command" = java-home ]; then
  find_jdk || require_build_tools
  # pom.xml passes this option when Maven itself runs on an older Java.
  [ "${2:-}" != --for-maven ] || (find_java javac "$java_versions" "$(maven_java_homes)") ||
    die "Maven does not find your JDK by itself. First run: export JAVA_HOME='$java_home'"
elif stale; then
  require_build_tools
  mkdir -p "$target" 2>/dev/null
  [ -w "$target" ] || die "$target is not writable; build first, as its owner: ./hydrion build"
  locked "$target" build
else
  find_java java "$java_versions" || report_missing jdk ''
fi
