/** The fields of Marathon's app, and which of them services support. For its API and for the import. */
import { isObject } from '../../../../protocol/schemas/is-object.ts'
import { type Constraint, placeFrom } from '../constraints.ts'
import { convertedParameters, type Volume } from '../container.ts'
import {
  flag,
  ignored,
  list,
  map,
  noted,
  number,
  object,
  oneOf,
  type Rule,
  readOnly,
  refused,
  refusedByApi,
  text,
  where,
} from '../rules.ts'

const whole = where(
  number,
  (value: number) => Number.isInteger(value) && value >= 0,
  'is not a whole number of at least 0',
)
const share = where(number, (value: number) => value >= 0 && value <= 1, 'is not between 0 and 1')
const labels = map(text)
const oneRole = 'all apps of a request or file have one role: choose it with ?role= or --role'
const available = refused('an instance is available when it runs and its health check succeeds')
const pauses = (usual: number) =>
  ignored('failed instances restart with a back-off of 1 s to 5 min', usual)
const only = (wanted: string, instead: string) => noted(oneOf([wanted], instead))

const port = where(
  number,
  (value: number) => Number.isInteger(value) && value >= 0 && value < 65_536,
  'is not a port',
)

const protocol = oneOf(['tcp', 'udp'], 'is not tcp or udp: define a port for each protocol')

/** For instances in a network of their own. */
const portMappings = list(
  object({
    containerPort: port,
    hostPort: port,
    servicePort: port,
    name: text,
    protocol,
    labels,
    networkNames: refused('an instance has one network'),
  }),
)

const docker = object({
  image: text,
  network: oneOf(['HOST', 'BRIDGE', 'NONE'], 'is not HOST or BRIDGE: use networks'),
  portMappings,
  forcePullImage: flag,
  privileged: refused('give the service privileged = true in a document'),
  parameters: list(
    where(
      object({ key: text, value: text }),
      ({ key, value }: Record<string, string>) =>
        convertedParameters.includes(key ?? '') && !!value,
      `is not one of ${convertedParameters.join(', ')}: images run without Docker's engine`,
    ),
  ),
  credential: refused('agents have the credentials of registries'),
  pullConfig: refused('agents have the credentials of registries'),
})

const volumeList = list(
  object({
    containerPath: text,
    hostPath: text,
    mode: oneOf(['RO', 'RW'], 'is not RO or RW'),
    persistent: object({
      size: whole,
      type: only('root', "storage is on the agent's own disk"),
      constraints: refused("storage is on the agent's own disk"),
    }),
    external: refusedByApi('use a persistent volume, or a directory of the host with hostPath'),
    secret: text,
  }),
)

/** A relative `hostPath` must name one of the persistent volumes. */
const volumes: Rule = (value, path) => {
  const problems = volumeList(value, path)
  if (problems.some(({ kind }) => kind !== 'left out')) return problems
  const all = value as readonly Volume[]
  const isPersistent = (name: string) =>
    all.some(({ containerPath, persistent }) => containerPath === name && persistent?.size)
  const usable = where(
    () => [],
    ({ containerPath, hostPath, persistent, secret }: Volume) =>
      !!containerPath &&
      (hostPath
        ? hostPath.startsWith('/') || (containerPath.startsWith('/') && isPersistent(hostPath))
        : !!persistent?.size || !!secret),
    'needs a containerPath, and an absolute hostPath, a secret or a persistent volume with a size',
  )
  return [...problems, ...list(usable)(value, path)]
}

const container = object({
  type: oneOf(['MESOS', 'DOCKER'], 'is not MESOS or DOCKER'),
  docker,
  portMappings,
  linuxInfo: refused('containers have the standard namespaces and limits'),
  volumes,
})

const protocols = ['HTTP', 'TCP', 'COMMAND', 'MESOS_HTTP', 'MESOS_TCP']
const healthChecks = where(
  list(
    object({
      protocol: oneOf(protocols, `is not one of ${protocols.join(', ')}`),
      path: text,
      portIndex: whole,
      port: refusedByApi('name a port of the app with portIndex'),
      command: object({ value: text }),
      intervalSeconds: whole,
      timeoutSeconds: whole,
      gracePeriodSeconds: whole,
      maxConsecutiveFailures: whole,
      delaySeconds: ignored('checks begin at once; failures count after the grace period', 15),
      ignoreHttp1xx: refused('statuses from 200 to 399 are healthy'),
      ipProtocol: only('IPv4', 'checks use IPv4'),
    }),
  ),
  (value: readonly unknown[]) => value.length <= 1,
  'an instance has one health check',
)

const operators = ['UNIQUE', 'MAX_PER', 'LIKE', 'UNLIKE', 'IS', 'CLUSTER', 'GROUP_BY']
const constraint = where(
  list(text),
  ([field, operator, value]: readonly string[]) =>
    field !== undefined &&
    operators.includes(operator ?? '') &&
    (['UNIQUE', 'GROUP_BY'].includes(operator ?? '') || value !== undefined) &&
    (operator !== 'MAX_PER' || /^[1-9]\d*$/.test(value ?? '')),
  `is not a field, one of ${operators.join(', ')}, and a value`,
)

/** An entry of `fetch`. @param more fields that only Chronos has */
export function fetched(more: Readonly<Record<string, Rule>> = {}): Rule {
  const fields = object({
    uri: text,
    extract: flag,
    cache: ignored('agents decide what they keep'),
    executable: refused('make the file executable in the command'),
    destPath: refused('files are fetched into the sandbox, under their own names'),
    ...more,
  })
  const unpacked = ignored('archives are always unpacked', true)
  return (value, path) => [
    // Here `false` is not an empty value.
    ...(isObject(value) && value.extract === false ? unpacked(false, `${path}/extract`) : []),
    ...fields(value, path),
  ]
}

/** Variables that describe the app to its tasks. They also keep fields that services lack. */
export const isOwnVariable = (name: string) => /^(?:MARATHON_APP_|MESETA_MARATHON_)/.test(name)

const env: Rule = (value, path) => [
  ...map((each, place) => (isObject(each) ? object({ secret: text }) : text)(each, place))(
    value,
    path,
  ),
  ...Object.keys(value ?? {})
    .filter(isOwnVariable)
    .flatMap((name) => refusedByApi('is set from the app')(name, `${path}/${name}`)),
]

const segment = /^[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?$/

/** For a new app. Existing ones may have names that Marathon would refuse. */
export const newId = where(
  text,
  (value: string) =>
    value
      .replace(/^\//, '')
      .split('/')
      .every((each) => segment.test(each)),
  'is not a path of lower-case letters, digits, "-" and "."',
)

export const appFields = object({
  id: text,
  cmd: text,
  args: list(text),
  instances: whole,
  cpus: number,
  mem: number,
  disk: number,
  user: text,
  env,
  labels: map(text),
  constraints: where(
    list(constraint),
    (value: readonly Constraint[]) => placeFrom(value).notes.length === 0,
    'has several conditions for one attribute, or GROUP_BY for several: combine them in one',
  ),
  dependencies: list(text),
  ports: list(port),
  portDefinitions: list(object({ port, name: text, protocol, labels })),
  requirePorts: flag,
  container,
  fetch: list(fetched()),
  uris: list(text),
  healthChecks,
  upgradeStrategy: object({ minimumHealthCapacity: share, maximumOverCapacity: share }),
  taskKillGracePeriodSeconds: whole,
  networks: where(
    list(
      object({
        mode: oneOf(
          ['host', 'container', 'container/bridge'],
          'is not host, container or container/bridge',
        ),
        name: text,
        labels: refused('networks have no labels'),
      }),
    ),
    (value: readonly unknown[]) => value.length <= 1,
    'an instance has one network',
  ),
  ipAddress: (value, path) => [
    ...refusedByApi('use networks')(value, path),
    ...object({ networkName: text, discovery: refused('name the ports with ports') })(value, path),
  ],
  gpus: whole,
  acceptedResourceRoles: noted(
    where(list(text), (value: readonly string[]) => value.includes('*'), oneRole),
  ),
  role: refused(oneRole, '*'),
  executor: only('//cmd', 'the command runs without a custom executor'),
  executorResources: refused('the command runs without a custom executor'),
  resourceLimits: refused('an instance gets the resources that it requests'),
  secrets: map(object({ source: text })),
  storeUrls: refused('use fetch'),
  residency: ignored('an instance with a persistent volume returns to it'),
  tty: refused('instances have no terminal'),
  check: available,
  readinessChecks: available,
  backoffSeconds: pauses(1),
  backoffFactor: pauses(1.15),
  maxLaunchDelaySeconds: pauses(300),
  killSelection: ignored('instances with the highest numbers end first', 'YOUNGEST_FIRST'),
  unreachableStrategy: ignored('an unreachable instance is replaced at once'),
  version: readOnly,
  versionInfo: readOnly,
  deployments: readOnly,
  tasks: readOnly,
  tasksStaged: readOnly,
  tasksRunning: readOnly,
  tasksHealthy: readOnly,
  tasksUnhealthy: readOnly,
  taskStats: readOnly,
  lastTaskFailure: readOnly,
  readinessCheckResults: readOnly,
})
