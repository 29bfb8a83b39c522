/** Hints for users who come from Marathon, Chronos, Nomad, Kubernetes or Compose. */

/** Their words for fields of our documents. */
const words: Readonly<Record<string, readonly string[]>> = {
  command: ['cmd', 'entrypoint'],
  args: ['arguments', 'options'],
  workdir: ['workingDir'],
  cap_add: ['capabilities'],
  init_process: ['dockerInit'],
  read_only: ['readOnlyRootFilesystem', 'readonlyRootfs'],
  ulimits: ['rlimits'],
  group_add: ['supplementalGroups'],
  output_max: ['logs', 'logging', 'maxFileSize'],
  init: ['initContainers'],
  sidecar: ['sidecars'],
  count: ['instances', 'replicas', 'parallelism', 'completions'],
  mem: ['memory', 'ram'],
  gpus: ['gpu'],
  net: ['network', 'networkMode', 'networks'],
  reachable_from: ['networkPolicy', 'ingress', 'intentions', 'allowFrom'],
  env: ['environment', 'environmentVariables', 'variables'],
  after: ['dependencies', 'dependsOn', 'parents'],
  place: ['constraints', 'constraint', 'nodeSelector', 'affinity'],
  health: ['healthCheck', 'healthChecks', 'check', 'livenessProbe', 'readinessProbe'],
  http: ['path', 'httpGet'],
  interval: ['intervalSeconds', 'periodSeconds'],
  timeout: ['timeoutSeconds'],
  failures: ['maxConsecutiveFailures', 'failureThreshold'],
  grace: ['gracePeriodSeconds', 'initialDelaySeconds', 'startPeriod'],
  fetch: ['uris', 'artifact', 'artifacts'],
  storage: ['persistentVolume', 'volumeClaimTemplates'],
  kill_grace: ['taskKillGracePeriodSeconds', 'terminationGracePeriodSeconds', 'killTimeout'],
  update: ['upgradeStrategy', 'strategy'],
  schedule: ['cron', 'periodic'],
  zone: ['timeZone', 'scheduleTimeZone', 'tz'],
  overlap: ['concurrent', 'concurrencyPolicy', 'prohibitOverlap'],
  start_within: ['epsilon', 'startingDeadlineSeconds'],
  time_limit: ['maxCompletionTime', 'activeDeadlineSeconds'],
  retries: ['backoffLimit', 'attempts'],
}

const plain = (word: string) => word.replaceAll(/[-_]/g, '').toLowerCase()

const fields = new Map(
  Object.entries(words).flatMap(([field, others]) =>
    others.map((other) => [plain(other), field] as const),
  ),
)

/** Our word for a field of another system. */
export function counterpartOf(word: string): string | undefined {
  return fields.get(plain(word))
}

/** What to do with a document of another system; undefined if it does not look like one. */
export function adviceForForeign(content: unknown, name: string): string | undefined {
  const document = Array.isArray(content) ? content[0] : content
  if (typeof document !== 'object' || document === null) return undefined
  const has = (...keys: string[]) => keys.every((key) => Object.hasOwn(document, key))
  if (has('service') || has('job')) return undefined
  const convert = `Convert it with: meseta service import ${name} > work.toml`
  if (has('apps') || has('groups') || (has('id') && !has('name')))
    return `It is a document of Marathon. ${convert}`
  if (has('name', 'command') && (has('schedule') || has('parents')))
    return `It is a job of Chronos. ${convert}`
  if (has('apiVersion', 'kind'))
    return 'It is a manifest of Kubernetes, which Meseta does not read. Describe it as a service or a job.'
  if (has('services'))
    return `It is a Compose file, which "meseta apply" reads as it is. For this command, convert it with: meseta service import ${name} > work.toml`
  return undefined
}
