<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>holdfast</groupId>
    <artifactId>holdfast-parent</artifactId>
    <version>0.13.0</version>
  </parent>

  <artifactId>holdfast-client</artifactId>

  <name>Holdfast client</name>
  <description>Client for Holdfast: locks with fencing tokens, elections, sequences, queues and jobs</description>

  <properties>
    <module.name>holdfast.client</module.name>
  </properties>

  <dependencies>
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId>
      <artifactId>jackson-core</artifactId>
    </dependency>
    <dependency>
      <groupId>holdfast</groupId>
      <artifactId>test-cluster</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>
</project>
