/** Lets the tasks of `meseta up` run the Node that the user runs, which a version manager keeps outside the system's folders. */
import { existsSync, mkdirSync, rmSync, symlinkSync } from 'node:fs'
import { delimiter, isAbsolute, join } from 'node:path'

/** What an agent gives its tasks. */
const systemPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

/** The PATH for tasks. Undefined if the usual one has the user's Node. */
export function pathWithOwnNode(usersPath: string, workDirectory: string): string | undefined {
  const own = folderOfNode(usersPath)
  if (own === undefined || own === folderOfNode(systemPath)) return undefined
  // Links, because the other programs in that folder must not replace the system's.
  const links = join(workDirectory, 'node-bin')
  mkdirSync(links, { recursive: true })
  for (const name of ['node', 'npm', 'npx']) {
    rmSync(join(links, name), { force: true })
    if (existsSync(join(own, name))) symlinkSync(join(own, name), join(links, name))
  }
  return `${links}${delimiter}${systemPath}`
}

function folderOfNode(path: string): string | undefined {
  return path.split(delimiter).find((each) => isAbsolute(each) && existsSync(join(each, 'node')))
}
