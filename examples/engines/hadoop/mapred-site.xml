<configuration>
  <property><name>mapreduce.framework.name</name><value>yarn</value></property>
  <property><name>yarn.app.mapreduce.am.staging-dir</name><value>/user</value></property>

  <property><name>mapreduce.jobhistory.address</name><value>historyserver:10020</value></property>
  <property><name>mapreduce.jobhistory.admin.address</name><value>historyserver:10033</value></property>
  <property><name>mapreduce.jobhistory.webapp.address</name><value>historyserver:19888</value></property>
  <property><name>mapreduce.jobhistory.bind-host</name><value>0.0.0.0</value></property>
  <property><name>mapreduce.jobhistory.intermediate-done-dir</name><value>/yarn/history-new</value></property>
  <property><name>mapreduce.jobhistory.done-dir</name><value>/yarn/history</value></property>
</configuration>
