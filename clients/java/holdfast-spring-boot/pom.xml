<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>holdfast</groupId>
    <artifactId>holdfast-parent</artifactId>
    <version>0.7.0-dev</version>
  </parent>

  <artifactId>holdfast-spring-boot</artifactId>

  <name>Holdfast for Spring Boot</name>
  <description>A configured Holdfast client for Spring Boot, ShedLock and Spring Integration</description>

  <properties>
    <module.name>holdfast.spring</module.name>
  </properties>

  <dependencies>
    <dependency>
      <groupId>holdfast</groupId>
      <artifactId>holdfast-client</artifactId>
    </dependency>
    <dependency>
      <groupId>holdfast</groupId>
      <artifactId>test-cluster</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>
</project>
