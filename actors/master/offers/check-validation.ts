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
  switch (check.type) {
    case 'COMMAND':
      if (check.command === undefined) return `${fieldPath}.command: is missing`
      return probeCommandProblem(check.command.command, fieldPath) ?? timesProblem(check, fieldPath)
    case 'HTTP':
      if (check.http === undefined) return `${fieldPath}.http: is missing`
      return (
        pathProblem(check.http.path, `${fieldPath}.http.path`) ?? timesProblem(check, fieldPath)
      )
    case 'TCP':
      return check.tcp === undefined
        ? `${fieldPath}.tcp: is missing`
        : timesProblem(check, fieldPath)
    default:
      return `${fieldPath}.type: must be COMMAND, HTTP or TCP`
  }
}

export function healthCheckProblem(check: HealthCheck, fieldPath: string): Problem {
  const times = timesProblem(check, fieldPath)
  const grace = check.grace_period_seconds
  const graceProblem =
    grace !== undefined && !(grace >= 0)
      ? `${fieldPath}.grace_period_seconds: must not be negative`
      : undefined
  switch (check.type) {
    case 'COMMAND':
      if (check.command === undefined) return `${fieldPath}.command: is missing`
      return probeCommandProblem(check.command, fieldPath) ?? times ?? graceProblem
    case 'HTTP': {
      if (check.http === undefined) return `${fieldPath}.http: is missing`
      const { path, scheme } = check.http
      if (scheme !== undefined && scheme !== 'http' && scheme !== 'https') {
        return `${fieldPath}.http.scheme: must be http or https`
      }
      return pathProblem(path, `${fieldPath}.http.path`) ?? times ?? graceProblem
    }
    case 'TCP':
      return check.tcp === undefined ? `${fieldPath}.tcp: is missing` : (times ?? graceProblem)
    default:
      return `${fieldPath}.type: must be COMMAND, HTTP or TCP`
  }
}

function probeCommandProblem(command: CommandInfo, fieldPath: string): Problem {
  if (command.value === undefined) return `${fieldPath}.command.value: is missing`
  return environmentProblem(command.environment, `${fieldPath}.command.environment`)
}

function pathProblem(path: string | undefined, fieldPath: string): Problem {
  return path === undefined || path.startsWith('/')
    ? undefined
    : `${fieldPath}: must begin with "/"`
}

function timesProblem(
  check: { delay_seconds?: number; interval_seconds?: number; timeout_seconds?: number },
  fieldPath: string,
): Problem {
  for (const name of ['delay_seconds', 'interval_seconds', 'timeout_seconds'] as const) {
    const seconds = check[name]
    if (seconds !== undefined && !(seconds >= 0))
      return `${fieldPath}.${name}: must not be negative`
  }
  return undefined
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
    const isReference = secret.type === 'REFERENCE' && secret.reference !== undefined
    const isValue = secret.type === 'VALUE' && secret.value !== undefined
    const both = secret.reference !== undefined && secret.value !== undefined
    if (both || (!isReference && !isValue)) {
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
