/** What becomes of the fields of Marathon's apps. */
import type { FieldMappings } from './unconverted.ts'

const oneRole = 'give the service a role, or apply it with --role'
const available = 'an instance is available after running for update.healthy_after'
const registries = 'agents have the credentials of registries'
const backOff = 'failed instances restart with a back-off of 1 s to 5 min'
const unreachable = 'an unreachable instance is replaced at once'

const port: FieldMappings = {
  ...{ port: true, hostPort: true, containerPort: true, servicePort: true, name: true },
  ...{ protocol: true, labels: true },
}

const docker: FieldMappings = {
  ...{ image: true, portMappings: port, network: true, parameters: true },
  privileged: 'containers run without privileges',
  forcePullImage: 'agents decide when they pull an image',
  credential: registries,
  pullConfig: registries,
}

const volume: FieldMappings = {
  ...{ containerPath: true, hostPath: true, mode: true, external: true, secret: true },
  persistent: { size: true, type: ['root', "storage is on the agent's own disk"] },
}

const healthCheck: FieldMappings = {
  ...{ protocol: true, path: true, portIndex: true, port: true, command: true },
  ...{ intervalSeconds: true, timeoutSeconds: true, gracePeriodSeconds: true },
  maxConsecutiveFailures: true,
  delaySeconds: [15, 'checks begin at once, and failures count after health.grace'],
  ignoreHttp1xx: 'statuses from 200 to 399 are healthy',
  ipProtocol: ['IPv4', 'checks use IPv4'],
}

export const marathonFields: FieldMappings = {
  ...{ id: true, cmd: true, args: true, instances: true, user: true, env: true, labels: true },
  ...{ cpus: true, mem: true, disk: true, gpus: true, constraints: true, dependencies: true },
  ...{ ports: true, portDefinitions: port, requirePorts: true, uris: true },
  ...{ upgradeStrategy: true, taskKillGracePeriodSeconds: true, healthChecks: healthCheck },
  container: {
    ...{ type: true, docker, portMappings: port, volumes: volume },
    linuxInfo: 'containers have the standard namespaces and limits',
  },
  fetch: {
    uri: true,
    extract: [true, 'archives are always unpacked'],
    executable: 'make the file executable in the command',
    destPath: 'files are fetched into the sandbox, under their own names',
    cache: 'agents decide what they keep',
  },
  networks: { mode: true, name: true, labels: 'networks have no labels' },
  ipAddress: { networkName: true, discovery: 'name the ports with ports' },
  acceptedResourceRoles: [['*'], oneRole],
  role: ['*', oneRole],
  executor: ['//cmd', 'the command runs without a custom executor'],
  executorResources: 'the command runs without a custom executor',
  resourceLimits: 'an instance gets the resources that it requests',
  secrets: true,
  storeUrls: 'use fetch',
  tty: 'instances have no terminal',
  residency: 'an instance with storage returns to its volume',
  readinessChecks: available,
  check: available,
  backoffSeconds: [1, backOff],
  backoffFactor: [1.15, backOff],
  maxLaunchDelaySeconds: [300, backOff],
  killSelection: ['YOUNGEST_FIRST', 'instances with the highest numbers end first'],
  unreachableStrategy: unreachable,
  // Only in answers.
  ...{ version: true, versionInfo: true, deployments: true, tasks: true, taskStats: true },
  ...{ tasksStaged: true, tasksRunning: true, tasksHealthy: true, tasksUnhealthy: true },
  ...{ lastTaskFailure: true, readinessCheckResults: true },
}
