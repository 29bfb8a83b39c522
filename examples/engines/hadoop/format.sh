#!/bin/sh
# Creates the file system in data/name, but only if every data node says that it belongs to none.
# Otherwise this name node has lost its data, and an empty file system would hide that.
set -eu

# Prints the cluster that a data node found on its disk, and the one that it has joined since.
clusters_of() {
  curl -fsS -m 30 "$1:9864/conf?name=meseta.cluster-on-disk" &&
    curl -fsS -m 30 "$1:9864/jmx?qry=Hadoop:service=DataNode,name=DataNodeInfo"
}

index=0
while node=datanode-$index; [ "$index" = 0 ] || getent hosts "$node" >/dev/null; do
  until answer=$(clusters_of "$node" 2>/dev/null); do
    echo "There is no file system yet. Waiting for $node to confirm that it has no blocks." >&2
    sleep 5
  done
  case $answer in
  *'<value>none</value>'*'"ClusterId" : null'*) ;;
  *)
    echo "Not formatting: this name node has no data, but $node belongs to an existing file system." >&2
    echo "Restore data/name on the name node's volume, or wipe the data nodes to start again." >&2
    exit 1
  esac
  index=$((index + 1))
done

# Under another name at first, so that an interrupted format leaves nothing that looks like a file system.
rm -rf data/formatting
conf/java.sh org.apache.hadoop.hdfs.server.namenode.NameNode \
  -D dfs.namenode.name.dir="file://$PWD/data/formatting" -format -nonInteractive
sync -f data
mv -T data/formatting data/name
sync -f data
