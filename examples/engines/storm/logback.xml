<!-- ZooKeeper logs to the standard output, where `meseta service logs` finds it. -->
<configuration>
  <appender name="out" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%d %p %c{0}: %m%n</pattern></encoder>
  </appender>
  <!-- It would report every health check. -->
  <logger name="org.apache.zookeeper.server.NIOServerCnxn" level="warn"/>
  <root level="info"><appender-ref ref="out"/></root>
</configuration>
