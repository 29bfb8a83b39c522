/**
 * Validates checks, environments and containers of tasks. Each function returns the first problem, as a sentence that
 * names the field.
 */
import type {
  CheckInfo,
  CommandInfo,
  ContainerInfo,
  Environment,
  HealthCheck,
  Volume,
  VolumeSource,
} from '../../../protocol/v1/index.ts'

export type Problem = string | undefined

export function checkProblem(check: CheckInfo, fieldPath: string): Problem {
  return probeProblem(check, check.command?.command, fieldPath) ?? timesProblem(check, fieldPath)
}

export function healthCheckProblem(check: HealthCheck, fieldPath: string): Problem {
  const scheme = check.type === 'HTTP' ? check.http?.scheme : undefined
  if (scheme !== undefined && scheme !== 'http' && scheme !== 'https') {
    return `${fieldPath}.http.scheme: must be http or https`
  }
  return (
    probeProblem(check, check.command, fieldPath) ??
    timesProblem(check, fieldPath) ??
    secondsProblem(check.grace_period_seconds, `${fieldPath}.grace_period_seconds`)
  )
}

function probeProblem(
  { type, http, tcp }: CheckInfo | HealthCheck,
  command: CommandInfo | undefined,
  fieldPath: string,
): Problem {
  switch (type) {
    case 'COMMAND':
      if (command === undefined) return `${fieldPath}.command: is missing`
      if (command.value === undefined) return `${fieldPath}.command.value: is missing`
      return environmentProblem(command.environment, `${fieldPath}.command.environment`)
    case 'HTTP':
      if (http === undefined) return `${fieldPath}.http: is missing`
      if (http.path === undefined || http.path.startsWith('/')) return undefined
      return `${fieldPath}.http.path: must begin with "/"`
    case 'TCP':
      return tcp === undefined ? `${fieldPath}.tcp: is missing` : undefined
    default:
      return `${fieldPath}.type: must be COMMAND, HTTP or TCP`
  }
}

function timesProblem(check: CheckInfo | HealthCheck, fieldPath: string): Problem {
  return (
    secondsProblem(check.delay_seconds, `${fieldPath}.delay_seconds`) ??
    secondsProblem(check.interval_seconds, `${fieldPath}.interval_seconds`) ??
    secondsProblem(check.timeout_seconds, `${fieldPath}.timeout_seconds`)
  )
}

function secondsProblem(seconds: number | undefined, fieldPath: string): Problem {
  return seconds === undefined || seconds >= 0 ? undefined : `${fieldPath}: must not be negative`
}

export function environmentProblem(
  environment: Environment | undefined,
  fieldPath: string,
): Problem {
  for (const { name, type = 'VALUE', value, secret } of environment?.variables ?? []) {
    const where = `${fieldPath}.variables '${name}'`
    if (type === 'UNKNOWN') return `${where}: type must be VALUE or SECRET`
    if (type === 'VALUE') {
      if (value === undefined) return `${where}: must have a value`
      if (secret !== undefined) return `${where}: must not have both a value and a secret`
      continue
    }
    if (secret === undefined) return `${where}: must have a secret`
    if (value !== undefined) return `${where}: must not have both a secret and a value`
    const kind = secret.reference === undefined ? 'VALUE' : 'REFERENCE'
    const hasOne = (secret.reference === undefined) !== (secret.value === undefined)
    // Mesos takes a secret without a type for what it has.
    if (!hasOne || ![kind, 'UNKNOWN', undefined].includes(secret.type)) {
      return `${where}: its secret must be a REFERENCE with a reference, or a VALUE with a value`
    }
    if (secret.value?.data.includes(0)) return `${where}: must not contain a NUL byte`
  }
  return undefined
}

export function containerProblem(container: ContainerInfo | undefined, fieldPath: string): Problem {
  if (container === undefined) return undefined
  for (const volume of container.volumes ?? []) {
    const problem = volumeProblem(volume, `${fieldPath}.volumes '${volume.container_path}'`)
    if (problem !== undefined) return problem
  }
  if (container.type !== 'DOCKER') return undefined
  if (container.docker === undefined) return `${fieldPath}.docker: is missing`
  return container.docker.parameters?.some(({ key }) => key === 'name')
    ? `${fieldPath}.docker.parameters: must not contain "name"`
    : undefined
}

function volumeProblem({ host_path, image, source }: Volume, fieldPath: string): Problem {
  const given = [host_path, image, source].filter((each) => each !== undefined)
  if (given.length !== 1)
    return `${fieldPath}: must have exactly one of host_path, image and source`
  return source === undefined ? undefined : sourceProblem(source, fieldPath)
}

const payloads: Readonly<Record<string, keyof VolumeSource>> = {
  DOCKER_VOLUME: 'docker_volume',
  HOST_PATH: 'host_path',
  SANDBOX_PATH: 'sandbox_path',
  SECRET: 'secret',
  CSI_VOLUME: 'csi_volume',
}

function sourceProblem(source: VolumeSource, fieldPath: string): Problem {
  const payload = payloads[source.type ?? 'UNKNOWN']
  if (payload === undefined) return `${fieldPath}: source.type is missing or unknown`
  if (source[payload] === undefined) return `${fieldPath}: source.${payload} is missing`
  if (source.csi_volume !== undefined && source.csi_volume.static_provisioning === undefined) {
    return `${fieldPath}: source.csi_volume.static_provisioning is missing`
  }
  return undefined
}
