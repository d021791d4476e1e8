@echo off
rem Hydrion's launcher for Windows; see docs/start/systems.md.
rem
rem   hydrion server [config-file] [--dev] [--directive value ...]
rem   hydrion help       all other commands
rem   hydrion build      builds the jars of a checkout again; the first start builds them by itself
rem
rem HYDRION_JAVA_HOME, HYDRION_JAVA_OPTS and HYDRION_CLASSPATH mean the same as in the script "hydrion",
rem which also explains the JVM's flags.
setlocal DisableDelayedExpansion
set "root=%~dp0"
set "command=%~1"

if defined HYDRION_JAVA_HOME set "JAVA_HOME=%HYDRION_JAVA_HOME%"
set "java="
for %%j in (java.exe) do set "java=%%~$PATH:j"
if defined JAVA_HOME set "java=%JAVA_HOME%\bin\java.exe"
if not defined java goto no_java
if not exist "%java%" goto no_java

set "jar=%root%hydrion.jar"
if not exist "%root%pom.xml" goto built
set "jar=%root%target\hydrion.jar"
if "%command%"=="build" goto build
if exist "%jar%" if exist "%root%target\lib" goto built
:build
echo hydrion: building; this takes a few minutes 1>&2
call mvn -B -q -f "%root%pom.xml" -Dmaven.test.skip package 1>&2
if errorlevel 1 goto no_build
:built
if "%command%"=="build" exit /b 0

set "flags=-XX:+UseSerialGC -XX:TieredStopAtLevel=1"
if exist "%root%pom.xml" set "flags=%flags% -Dhydrion.checkout=true"
for %%c in (stress backup restore import table) do if "%command%"=="%%c" set "flags="
if not "%command%"=="server" if not "%command%"=="serve" goto start
set "flags=-XX:+UseG1GC -Xms48m -Xmn16m -XX:G1HeapRegionSize=1m -XX:MaxRAMPercentage=80 -XX:+ExplicitGCInvokesConcurrent"
set "flags=%flags% -XX:MinHeapFreeRatio=5 -XX:MaxHeapFreeRatio=20 -XX:GCTimeRatio=1"
:next_argument
shift
if [%1]==[] goto start
if not [%1]==[--dev] goto next_argument
set "flags=-XX:+UseSerialGC -Xms16m -Xmn4m -Xmx48m -XX:TieredStopAtLevel=1 -Dhydrion.dev=true -Dio.netty.allocator.maxOrder=6"

:start
if defined HYDRION_CLASSPATH set "jar=%jar%;%HYDRION_CLASSPATH%"
rem Java gets its arguments in the system's code page, but variables in Unicode. ProcessArguments checks that nothing is lost.
set _HYDRION_ARGUMENTS=%*
"%java%" -XX:+IgnoreUnrecognizedVMOptions -XX:+UseCompactObjectHeaders -XX:+ExitOnOutOfMemoryError -XX:-UsePerfData ^
  --enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow --add-exports=java.base/jdk.internal.module=ALL-UNNAMED ^
  -Xlog:disable -Xlog:all=warning:stderr -Dsun.net.inetaddr.ttl=1 -Dio.netty.leakDetection.level=disabled -Dio.netty.jfr.enabled=false ^
  %flags% %HYDRION_JAVA_OPTS% -cp "%jar%" io.hydrion.cli.Main %*
exit /b %errorlevel%

:no_java
echo hydrion: Java not found. Install a JDK 25 or newer, and set JAVA_HOME to its folder. 1>&2
exit /b 1

:no_build
echo hydrion: the build failed. It needs Maven 3.8 or newer on the PATH, and a JDK 25 or newer. 1>&2
exit /b 1
