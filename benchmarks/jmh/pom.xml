<?xml version="1.0" encoding="UTF-8"?>
<!-- The JMH benchmarks, and their class path in target/jmh/classpath. Use `run` beside this file. -->
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <groupId>io.hydrion</groupId>
  <artifactId>hydrion-jmh</artifactId>
  <version>0.1.0</version>

  <properties>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <maven.compiler.release>25</maven.compiler.release>
    <jmh.version>1.37</jmh.version>
    <server>${project.basedir}/../..</server>
  </properties>

  <!-- The server's libraries, in the versions that its own build has. -->
  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>io.hydrion</groupId>
        <artifactId>hydrion-server</artifactId>
        <version>${project.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
    </dependencies>
  </dependencyManagement>
  <dependencies>
    <dependency>
      <groupId>io.hydrion</groupId>
      <artifactId>hydrion-server</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>org.openjdk.jmh</groupId>
      <artifactId>jmh-core</artifactId>
      <version>${jmh.version}</version>
    </dependency>
    <dependency>
      <groupId>redis.clients</groupId>
      <artifactId>jedis</artifactId>
      <version>8.0.2</version>
    </dependency>
    <dependency>
      <groupId>org.duckdb</groupId>
      <artifactId>duckdb_jdbc</artifactId>
      <version>2.0.0.1</version>
    </dependency>
    <dependency>
      <groupId>io.trino.tpch</groupId>
      <artifactId>tpch</artifactId>
      <version>1.4</version>
    </dependency>
  </dependencies>

  <build>
    <directory>${server}/target/jmh</directory>
    <plugins>
      <plugin>
        <artifactId>maven-resources-plugin</artifactId>
        <version>3.5.0</version>
      </plugin>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
        <configuration>
          <failOnWarning>true</failOnWarning>
          <!-- Some classes are shared with the tests. -->
          <compileSourceRoots>
            <root>${project.basedir}</root>
            <root>${server}/src/test/java</root>
          </compileSourceRoots>
          <includes>
            <include>io/hydrion/benchmarks/*</include>
            <include>io/hydrion/cluster/gossip/GossipSimulation.java</include>
            <include>io/hydrion/cluster/gossip/VirtualTime.java</include>
            <include>io/hydrion/module/table/sql/Duck.java</include>
            <include>io/hydrion/module/table/sql/Tpch.java</include>
            <include>io/hydrion/testing/TestNodes.java</include>
          </includes>
          <annotationProcessorPaths>
            <path>
              <groupId>org.openjdk.jmh</groupId>
              <artifactId>jmh-generator-annprocess</artifactId>
              <version>${jmh.version}</version>
            </path>
          </annotationProcessorPaths>
        </configuration>
      </plugin>
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.11.0</version>
        <executions>
          <execution>
            <phase>compile</phase>
            <goals><goal>build-classpath</goal></goals>
            <configuration>
              <outputFile>${project.build.directory}/classpath</outputFile>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
