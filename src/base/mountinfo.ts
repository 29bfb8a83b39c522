/** Parses /proc/PID/mountinfo, whose fields are described in proc_pid_mountinfo(5). */

export interface MountEntry {
  readonly id: string
  readonly parent: string
  /** The path within its file system that is mounted, as for a bind mount. */
  readonly root: string
  readonly point: string
  /** Those of this mount, such as `ro` and `nosuid`. */
  readonly options: readonly string[]
  readonly type: string
  readonly source: string
  /** Those of the file system, such as `prjquota` or the controllers of a cgroup. */
  readonly superOptions: readonly string[]
}

export function parseMountinfo(text: string): MountEntry[] {
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map(entryOf)
}

function entryOf(line: string): MountEntry {
  const fields = line.split(' ')
  const [id = '', parent = '', , root = '', point = '', options = ''] = fields
  // A hyphen ends the optional fields, whose number varies.
  const [type = '', source = '', superOptions = ''] = fields.slice(fields.indexOf('-', 6) + 1)
  return {
    id,
    parent,
    root: unescapeOctal(root),
    point: unescapeOctal(point),
    options: options.split(','),
    type,
    source: unescapeOctal(source),
    superOptions: superOptions.split(','),
  }
}

/** The kernel writes spaces, tabs, newlines and backslashes as three octal digits. */
function unescapeOctal(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 8)),
  )
}
