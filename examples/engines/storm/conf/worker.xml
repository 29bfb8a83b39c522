<!--
  Daemons and workers log to the standard output, where `meseta service logs` finds it. A supervisor passes on the lines
  of its workers, and looks for their configuration under this name.
-->
<Configuration shutdownHook="disable">
  <Appenders>
    <Console name="out">
      <PatternLayout pattern="%d %p %c{1}: %m%n"/>
      <!-- Nimbus would log this line for every health check of a supervisor. -->
      <RegexFilter regex="SIDL .*" onMatch="DENY" onMismatch="NEUTRAL"/>
    </Console>
    <Console name="unchanged"><PatternLayout pattern="%m%n"/></Console>
  </Appenders>
  <Loggers>
    <Root level="info"><AppenderRef ref="out"/></Root>
    <Logger name="STDOUT" level="info" additivity="false"><AppenderRef ref="unchanged"/></Logger>
    <Logger name="STDERR" level="info" additivity="false"><AppenderRef ref="unchanged"/></Logger>
    <!-- It would report every health check. -->
    <Logger name="org.apache.storm.logging.ThriftAccessLogger" level="warn"/>
    <Logger name="org.apache.storm.shade" level="warn"/>
  </Loggers>
</Configuration>
