<configuration>
  <property><name>fs.defaultFS</name><value>hdfs://namenode:8020</value></property>
  <!-- In the task's sandbox. -->
  <property><name>hadoop.tmp.dir</name><value>${user.dir}/tmp</value></property>
</configuration>
