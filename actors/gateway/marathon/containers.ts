/** The field `container` of a service's app. */
import type { Volume } from '../../../src/workloads/import/container.ts'
import type { AppPort } from '../../../src/workloads/import/marathon/app.ts'
import type { ServiceDocument } from '../../../src/workloads/spec.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'

/** Undefined if there is nothing to say. */
export function containerOf(
  document: ServiceDocument,
  portMappings?: readonly AppPort[],
  secretVolumes: readonly Volume[] = [],
) {
  const { image, image_user, user, workdir, stop_signal, cap_add = [] } = document
  const volumes = [...volumesOf(document), ...secretVolumes]
  if (image === undefined && volumes.length === 0 && portMappings === undefined) return undefined
  const parameters = [
    ...Object.entries({ workdir, 'stop-signal': stop_signal }).filter(([, own]) => own !== 'image'),
    ['user', image_user === true ? user : undefined] as const,
    ...cap_add.map((name) => ['cap-add', name] as const),
  ].flatMap(([key, value]) => (value === undefined ? [] : [{ key, value }]))
  const followsImage = [workdir, stop_signal].includes('image')
  return {
    type: followsImage ? 'DOCKER' : 'MESOS',
    ...(image !== undefined && {
      docker: {
        image: withoutScheme(image),
        parameters,
        forcePullImage: document.pull_policy === 'always',
        privileged: false,
      },
    }),
    volumes,
    ...(portMappings !== undefined && { portMappings }),
  }
}

export function withoutScheme(image: string): string {
  return image.replace(/^docker:\/\//, '')
}

/** Storage at a path of the image takes two volumes in Marathon. */
function volumesOf(document: ServiceDocument) {
  const { volumes = [] } = document
  return [
    ...volumes.map((volume) => {
      const [hostPath = '', containerPath = '', mode = 'rw'] = volume.split(':')
      return { hostPath, containerPath, mode: mode.toUpperCase() }
    }),
    ...Object.entries(ownStorage(document) ?? {}).flatMap(([path, size]) => {
      const name = path.replace(/^\//, '').replaceAll('/', '-')
      const mount = { hostPath: name, containerPath: path, mode: 'RW' }
      const persistent = { containerPath: name, mode: 'RW', persistent: { type: 'root', size } }
      return name === path ? [persistent] : [persistent, mount]
    }),
  ]
}
