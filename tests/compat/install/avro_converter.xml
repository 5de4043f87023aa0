<?xml version="1.0" encoding="UTF-8"?>
<!--
  A Kafka Connect plugin: Confluent's AvroConverter 7.0.1, with its registry client and Avro 1.10.1.

  Confluent does not publish to Maven Central, but Apache Pulsar publishes these classes there under
  another package name. This build restores the name, which also occurs in the generated schemas.
-->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>takhin</groupId>
  <artifactId>avro-converter</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.apache.pulsar</groupId>
      <artifactId>kafka-connect-avro-converter-shaded</artifactId>
      <version>2.10.2</version>
      <!-- The worker provides Kafka and Jackson. -->
      <exclusions>
        <exclusion>
          <groupId>*</groupId>
          <artifactId>*</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>com.google.guava</groupId>
      <artifactId>guava</artifactId>
      <version>33.5.0-jre</version>
    </dependency>
  </dependencies>
  <build>
    <directory>${outputDirectory}</directory>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-shade-plugin</artifactId>
        <version>3.6.2</version>
        <configuration>
          <outputFile>${outputDirectory}/avro-converter.jar</outputFile>
          <createDependencyReducedPom>false</createDependencyReducedPom>
          <relocations>
            <relocation>
              <pattern>org.apache.pulsar.kafka.shade.io.confluent</pattern>
              <shadedPattern>io.confluent</shadedPattern>
            </relocation>
          </relocations>
          <transformers>
            <transformer
              implementation="org.apache.maven.plugins.shade.resource.ServicesResourceTransformer" />
            <!-- The worker finds plugins by service manifests (KIP-898), which this release lacks. -->
            <transformer
              implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
              <resource>META-INF/services/org.apache.kafka.connect.storage.Converter</resource>
              <file>${project.basedir}/avro_converter.txt</file>
            </transformer>
          </transformers>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
