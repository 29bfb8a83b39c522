<configuration>
  <!-- What one node manager gives to containers. Keep its "cpus" and "mem" in yarn.toml in step. -->
  <property><name>yarn.nodemanager.resource.memory-mb</name><value>4096</value></property>
  <property><name>yarn.nodemanager.resource.cpu-vcores</name><value>4</value></property>
  <!-- A container that fits on no node manager is refused, also while none runs. -->
  <property><name>yarn.scheduler.maximum-allocation-mb</name><value>${yarn.nodemanager.resource.memory-mb}</value></property>
  <property><name>yarn.scheduler.maximum-allocation-vcores</name><value>${yarn.nodemanager.resource.cpu-vcores}</value></property>

  <property><name>yarn.resourcemanager.hostname</name><value>resourcemanager</value></property>
  <property><name>yarn.resourcemanager.bind-host</name><value>0.0.0.0</value></property>
  <property><name>yarn.resourcemanager.connect.retry-interval.ms</name><value>5000</value></property>
  <!-- Jobs go on when the resource manager restarts. -->
  <property><name>yarn.resourcemanager.recovery.enabled</name><value>true</value></property>
  <property><name>yarn.resourcemanager.store.class</name><value>org.apache.hadoop.yarn.server.resourcemanager.recovery.LeveldbRMStateStore</value></property>

  <property><name>yarn.nodemanager.bind-host</name><value>0.0.0.0</value></property>
  <property><name>yarn.nodemanager.aux-services</name><value>mapreduce_shuffle</value></property>
  <property><name>yarn.nodemanager.vmem-check-enabled</name><value>false</value></property>
  <property><name>yarn.nodemanager.env-whitelist</name><value>JAVA_HOME,HADOOP_COMMON_HOME,HADOOP_HDFS_HOME,HADOOP_YARN_HOME,HADOOP_MAPRED_HOME,HADOOP_CONF_DIR,PATH,LANG,TZ</value></property>

  <!-- The logs of containers move to HDFS, where they outlive their node manager by a week. -->
  <property><name>yarn.nodemanager.log-dirs</name><value>${hadoop.tmp.dir}/logs</value></property>
  <property><name>yarn.log-aggregation-enable</name><value>true</value></property>
  <property><name>yarn.log-aggregation.retain-seconds</name><value>604800</value></property>
  <property><name>yarn.nodemanager.remote-app-log-dir</name><value>/yarn/logs</value></property>
</configuration>
