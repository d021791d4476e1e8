<?xml version="1.0" encoding="UTF-8"?>
<!-- Builds the server, then the JMH benchmarks. benchmarks/jmh/run does that, and runs them. -->
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <groupId>io.hydrion</groupId>
  <artifactId>hydrion-benchmarks</artifactId>
  <version>0.1.0</version>
  <packaging>pom</packaging>

  <modules>
    <module>..</module>
    <module>jmh</module>
  </modules>
</project>
