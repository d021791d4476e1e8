<?xml version="1.0" encoding="UTF-8"?>
<!--
  What users get. Both commands build the server first; .mvn/maven.config leaves its tests out.

    mvn -f release install             the library, into the local repository (docs/start/embed.md)
    mvn -f release package -Parchive   target/hydrion-VERSION.tar.gz (docs/start/install.md)

  The archive has a jlink runtime. A native image would have no JIT compiler for Lua, and no plug-ins.
  All jars are on the class path from the start: adding them at their first use saves only 4 MiB, and needs a private method of the JDK.
-->
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <groupId>io.hydrion</groupId>
  <artifactId>hydrion-release</artifactId>
  <version>0.1.0</version>
  <packaging>pom</packaging>
  <name>Hydrion release</name>
  <description>A Redis-compatible cache server for the JVM, standalone or embedded</description>
  <licenses>
    <license>
      <name>MIT</name>
    </license>
  </licenses>

  <properties>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <project.build.outputTimestamp>2026-01-01T00:00:00Z</project.build.outputTimestamp>
    <maven.install.skip>true</maven.install.skip>
  </properties>

  <modules>
    <module>..</module>
  </modules>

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
  </dependencies>

  <build>
    <directory>${project.basedir}/../target</directory>
    <plugins>
      <plugin>
        <artifactId>maven-install-plugin</artifactId>
        <version>3.2.0</version>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <id>library</id>
      <activation>
        <activeByDefault>true</activeByDefault>
      </activation>
      <modules>
        <module>library</module>
      </modules>
    </profile>

    <profile>
      <id>archive</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.cyclonedx</groupId>
            <artifactId>cyclonedx-maven-plugin</artifactId>
            <version>2.9.3</version>
            <executions>
              <execution>
                <id>sbom</id>
                <phase>package</phase>
                <goals><goal>makeBom</goal></goals>
                <configuration>
                  <projectType>application</projectType>
                  <outputFormat>json</outputFormat>
                  <includeProvidedScope>false</includeProvidedScope>
                  <skipNotDeployed>false</skipNotDeployed>
                  <outputDirectory>${project.build.directory}</outputDirectory>
                  <skipAttach>true</skipAttach>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>org.codehaus.mojo</groupId>
            <artifactId>exec-maven-plugin</artifactId>
            <version>3.6.2</version>
            <executions>
              <execution>
                <id>archive-contents</id>
                <phase>package</phase>
                <goals><goal>exec</goal></goals>
                <configuration>
                  <executable>${project.basedir}/prepare</executable>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <artifactId>maven-assembly-plugin</artifactId>
            <version>3.8.0</version>
            <executions>
              <execution>
                <id>archive</id>
                <phase>package</phase>
                <goals><goal>single</goal></goals>
                <configuration>
                  <descriptors>
                    <descriptor>archive.xml</descriptor>
                  </descriptors>
                  <finalName>hydrion-${project.version}</finalName>
                  <appendAssemblyId>false</appendAssemblyId>
                  <attach>false</attach>
                  <tarLongFileMode>posix</tarLongFileMode>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
