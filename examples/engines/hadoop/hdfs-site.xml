<configuration>
  <!-- "namenode" answers only once it has left safe mode, for which the data nodes must reach it first. -->
  <property><name>dfs.namenode.rpc-address</name><value>namenode-0:8020</value></property>
  <property><name>dfs.namenode.http-address</name><value>namenode-0:9870</value></property>
  <property><name>dfs.namenode.secondary.http-address</name><value>0.0.0.0:${env.PORT_HTTP}</value></property>
  <!-- The addresses of hosts need no reverse DNS. -->
  <property><name>dfs.namenode.datanode.registration.ip-hostname-check</name><value>false</value></property>

  <!-- A closed file survives a power cut, even of all hosts. -->
  <property><name>dfs.datanode.synconclose</name><value>true</value></property>
  <!-- Nor can "hdfs namenode -format" overwrite data. -->
  <property><name>dfs.reformat.disabled</name><value>true</value></property>
  <property><name>dfs.namenode.avoid.read.stale.datanode</name><value>true</value></property>
  <property><name>dfs.namenode.avoid.write.stale.datanode</name><value>true</value></property>

  <!-- Clients wait for a name node that restarts: 2 seconds 30 times, then 10 seconds 60 times. -->
  <property><name>dfs.client.retry.policy.enabled</name><value>true</value></property>
  <property><name>dfs.client.retry.policy.spec</name><value>2000,30,10000,60</value></property>
  <!-- Three data nodes have no spare one, so a write continues on the other two. -->
  <property><name>dfs.client.block.write.replace-datanode-on-failure.best-effort</name><value>true</value></property>
</configuration>
