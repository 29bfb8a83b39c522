<configuration>
  <appender name="out" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%date %-5level [%thread] %logger{0}: %message%n</pattern>
    </encoder>
  </appender>
  <root level="$${log.level:-INFO}">
    <appender-ref ref="out" />
  </root>
</configuration>
