/** Hadoop on the hosts of a cluster. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { program } from '../programs.ts'
import type { ApplyOptions, Cluster } from './cluster.ts'

const share = '/opt/hadoop/share/hadoop'
const settings = 'examples/engines/hadoop'

/** Starts a class of Hadoop in a task, as a client. */
export const hadoopJava = `/opt/meseta/${settings}/java.sh`

/** Gives each host what the examples ask for: the layout of the release archive, and the users. */
export async function installHadoop(cluster: Cluster): Promise<void> {
  await cluster.linkJava17()
  await cluster.link(`${share}/common/lib`, `${program('hadoop')}/jars`)
  // The servers need these folders. Only the archive has their web pages.
  const script = `mkdir -p ${share}/hdfs/webapps/{hdfs,datanode,secondary,static} &&
    useradd --system hdfs && useradd --system yarn && sync -f /`
  await Promise.all(cluster.agents.map((host) => host.run(script)))
}

/** The `files` of a service of the examples, with more properties in one of them. */
export function filesWith(name: string, properties: Readonly<Record<string, string | number>>) {
  const added = Object.entries(properties).map(
    ([key, value]) => `<property><name>${key}</name><value>${value}</value></property>`,
  )
  const original = readFileSync(join(import.meta.dirname, '../../..', settings, name), 'utf8')
  const content = original.replace('</configuration>', (end) => [...added, end].join('\n'))
  return { conf: './hadoop', [`conf/${name}`]: { content } }
}

/** Saves the 10 seconds for which a healthy instance would wait. */
export function becomesAvailableAtOnce(service: Record<string, unknown>): void {
  service.update = { ...(service.update as object), healthy_after: '1s' }
}

/** Applies HDFS with one data node and no secondary name node, for tests of what runs on it. */
export function applySmallHdfs(cluster: Cluster, options: ApplyOptions = {}): Promise<void> {
  return cluster.apply('hdfs', {
    ...options,
    edit: ({ service }) => {
      service.datanode!.count = 1
      delete service.secondarynamenode
      for (const each of Object.values(service)) becomesAvailableAtOnce(each)
    },
  })
}
