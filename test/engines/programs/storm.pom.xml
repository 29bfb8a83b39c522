<!-- The jars that Nimbus, supervisors and workers need from Storm's release archive. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>meseta</groupId>
  <artifactId>storm</artifactId>
  <version>0</version>
  <repositories>
    <!-- Storm's POM names this repository. Everything must come from Maven Central. -->
    <repository>
      <id>clojars</id>
      <url>file:///dev/null</url>
      <releases><enabled>false</enabled></releases>
      <snapshots><enabled>false</enabled></snapshots>
    </repository>
  </repositories>
  <dependencies>
    <dependency>
      <groupId>org.apache.storm</groupId>
      <artifactId>storm-server</artifactId>
      <version>2.8.3</version>
    </dependency>
    <dependency>
      <groupId>org.apache.storm</groupId>
      <artifactId>storm-client</artifactId>
      <version>2.8.3</version>
    </dependency>
  </dependencies>
</project>
