/** The directories and files of its host in which a task may keep data. */

/** Programs share these by design. */
const OF_SYSTEM =
  /^\/(?:etc|dev|proc|sys|run|var\/run|var\/log|lib|usr\/(?:lib|share|s?bin)|tmp\/\.X11-unix)(?:\/|$)|^\/(?:tmp|var\/tmp)?$|\.sock(?:et)?$/
/** Desktops mount disks there. */
const OF_DISKS = '/run/media/'

export function writtenPaths({
  volumes = [],
}: {
  readonly volumes?: readonly string[] | undefined
}): Array<{ readonly path: string; readonly target: string }> {
  return volumes.flatMap((volume) => {
    const [source = '', target = '', mode] = volume.split(':')
    const segments = source.split('/').filter((each) => each !== '' && each !== '.')
    const path = `/${segments.join('/')}`
    const isData = path.startsWith(OF_DISKS) || !OF_SYSTEM.test(path)
    return mode !== 'ro' && isData ? { path, target } : []
  })
}
