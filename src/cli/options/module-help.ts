/** Examples and common options for the help of `meseta start MODULE`. */
import type { builtInModules } from '../../host/node/modules.ts'
import type { Highlights } from './short-help.ts'

const builtIn: Record<(typeof builtInModules)[number], Highlights> = {
  master: {
    common: ['--work-dir', '--replicas', '--join', '--lease-ms', '--allocator', '--preemption'],
    examples: [
      ['meseta start master --work-dir ./master', 'a single master'],
      ['meseta start --name m1 master --replicas m1,m2,m3', 'one of three'],
    ],
  },
  agent: {
    common: ['--work-dir', '--resources', '--attributes', '--hostname', '--ip', '--isolation'],
    examples: [
      ['meseta start --nats nats://broker:4222 agent', 'offer the resources of this host'],
      ["meseta start agent --resources 'cpus:4;mem:8GB'", 'offer only a part of them'],
    ],
  },
  gateway: {
    common: ['--listen', '--allowed-hosts', '--http-credentials', '--tls-cert', '--tls-key'],
    examples: [
      ['meseta start gateway', 'the web UI on 127.0.0.1:5050'],
      ['meseta start gateway --http-credentials http.json', 'require a login'],
    ],
  },
  state: {
    examples: [
      ['meseta start state --work-dir ./state', 'a single replica'],
      ['meseta start --name s1 state --replicas s1,s2,s3', 'one of three'],
    ],
  },
  scheduler: {
    common: ['--work-dir', '--replicas', '--join', '--lease-ms', '--user'],
    examples: [
      ['meseta start scheduler --work-dir ./scheduler', 'a single scheduler'],
      ['meseta start --name s1 scheduler --replicas s1,s2,s3', 'one of three'],
    ],
  },
  proxy: {
    common: ['--listen', '--tls-port', '--metrics', '--trusted-proxies'],
    examples: [['meseta start proxy --listen 0.0.0.0:80', 'serve clients on the network']],
  },
}

/** @param module as typed after `meseta start` */
export function highlightsOf(module: string): Highlights {
  return new Map(Object.entries(builtIn)).get(module) ?? { examples: [] }
}
