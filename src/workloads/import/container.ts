/** Converts the images and volumes of Marathon and Chronos. */
import { defined } from '../../base/defined.ts'

/** An option of `docker run`. */
export interface Parameter {
  readonly key: string
  readonly value: string
}

export interface Volume {
  readonly hostPath?: string
  readonly containerPath: string
  readonly mode?: string
  readonly persistent?: { readonly size?: number }
  readonly secret?: string
  readonly external?: { readonly name?: string; readonly size?: number }
}

/** The parameters that become fields. */
export const convertedParameters: readonly string[] = ['cap-add', 'stop-signal', 'user', 'workdir']

interface Image {
  readonly image?: string | undefined
  readonly type?: string | undefined
  readonly parameters?: readonly Parameter[] | undefined
  readonly forcePullImage?: boolean | undefined
}

/**
 * Docker's engine, which is the default, follows the USER, STOPSIGNAL and WORKDIR of an image. Mesos'
 * own containerizer runs it like any other task.
 * @param user a user of the host
 */
export function imageFields(
  { image, type = 'DOCKER', parameters = [], forcePullImage }: Image,
  user: string | undefined,
  notes: string[],
) {
  if (!image) return user ? { user } : {}
  for (const { key } of parameters.filter(({ key }) => !convertedParameters.includes(key)))
    notes.push(`the parameter ${key} is not converted: images run without Docker's engine`)
  const all = (wanted: string) =>
    parameters.filter(({ key }) => key === wanted).map(({ value }) => String(value))
  const isDocker = type.toUpperCase() === 'DOCKER'
  const usual = isDocker ? 'image' : undefined
  const [own, workdir = usual, stop_signal = usual] = ['user', 'workdir', 'stop-signal'].map(
    (key) => all(key).at(-1),
  )
  return {
    image: image.startsWith('docker://') ? image : `docker://${image}`,
    ...((own || user) && { user: own || user }),
    ...((own || (isDocker && !user)) && { image_user: true }),
    ...defined({ workdir, stop_signal }),
    ...(forcePullImage === true && { pull_policy: 'always' }),
    ...(all('cap-add').length > 0 && { cap_add: all('cap-add') }),
  }
}

/**
 * The fields `volumes` and `storage`. A persistent volume is a directory of the sandbox, and a
 * second volume with that directory as its `hostPath` puts it at a path of the image.
 */
export function volumeFields(given: readonly Volume[], notes: string[]) {
  const volumes: string[] = []
  const storage: Record<string, number | { readonly name: string }> = {}
  const used = new Set<Volume>()
  for (const volume of given) {
    const { containerPath, persistent } = volume
    if (!persistent?.size) continue
    const mount = given.find(
      (each) => each.hostPath === containerPath && each.containerPath.startsWith('/'),
    )
    const path = (mount ?? volume).containerPath.replace(/(?<=.)\/+$/, '')
    storage[path] = persistent.size
    used.add(volume).add(mount ?? volume)
    notes.push(`the volume ${path} starts empty: copy the data from Marathon's volume`)
  }
  for (const volume of given.filter((each) => !used.has(each))) {
    const { hostPath, containerPath, mode, secret, external } = volume
    if (hostPath?.startsWith('/'))
      volumes.push(`${hostPath}:${containerPath}${mode === 'RO' ? ':ro' : ''}`)
    else if (external?.name) {
      // Without a size, "apply" refuses it until it exists, so that no program starts without its data.
      const name = external.name.replaceAll(/[^\w.-]+/g, '-')
      storage[containerPath.replace(/(?<=.)\/+$/, '')] = {
        name,
        ...(mode === 'RO' && { read_only: true }),
      }
      notes.push(
        `the external volume ${external.name} becomes storage: create it with "meseta storage create ${name} --size SIZE", and copy its data`,
      )
    } else if (!secret)
      notes.push(
        `the volume ${containerPath} is not converted: use volumes with a directory of the host`,
      )
  }
  return {
    ...(volumes.length > 0 && { volumes }),
    ...(Object.keys(storage).length > 0 && { storage }),
  }
}
