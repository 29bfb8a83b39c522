#!/bin/sh
# java.sh CLASS [ARGUMENT...]: runs a class of Hadoop with the settings in this folder.
export PATH="/opt/java17/bin:$PATH"
home=${HADOOP_HOME:-/opt/hadoop}
path=$(cd "$(dirname "$0")" && pwd)
for part in common hdfs yarn yarn/timelineservice mapreduce; do
  folder=$home/share/hadoop/$part
  # The folder itself has the web pages.
  path="$path:$folder:$folder/*:$folder/lib/*"
done
heap=${HEAP_MB:-$((${MESETA_MEM:-1024} * 3 / 4))}
exec java "-Xmx${heap}m" -XX:+ExitOnOutOfMemoryError -Djava.net.preferIPv4Stack=true \
  --add-opens=java.base/java.lang=ALL-UNNAMED -cp "$path${HADOOP_CLASSPATH:+:$HADOOP_CLASSPATH}" "$@"
