#!/bin/sh
# daemon.sh HEAP CLASS SETTING=VALUE...: runs a daemon of Storm. Supervisors pass the settings on to their workers.
heap=$1 class=$2
shift 2
export PATH="/opt/java17/bin:$PATH"
export STORM_CONF_DIR="$PWD/conf"
IFS=,
exec java -Xmx"$heap" -cp "/opt/storm/lib/*:/opt/storm/extlib/*:/opt/storm/extlib-daemon/*:$STORM_CONF_DIR" \
  -Dstorm.home=/opt/storm -Dstorm.log.dir="$PWD/logs" -Dlog4j.configurationFile="$STORM_CONF_DIR/worker.xml" \
  -Dstorm.options="storm.local.hostname=$MESETA_IP,storm.local.dir=$PWD/data,storm.log4j2.conf.dir=$STORM_CONF_DIR,$*" \
  "$class"
