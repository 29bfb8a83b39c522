/** The steps of docs/operate/upgrading.md that change a host. */
import { readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { Host } from '../support/hosts/index.ts'
import { project } from './packages.ts'

/** With `dpkg`, because `apt` would try to download the recommended packages. */
export async function install(host: Host, debianPackage: string): Promise<void> {
  await host.copy(debianPackage, '/root')
  const file = basename(debianPackage)
  await host.run(`dpkg --force-confold --install ${file} && rm ${file}`)
}

/** The step under "Going back" for work that runs as `meseta-task`. */
export async function addTaskUser(agent: Host): Promise<void> {
  await agent.run('groupadd --gid 65530 meseta-task && useradd --uid 65530 --gid 65530 meseta-task')
}

/** Runs the commands under "Going back", as the page has them. */
export async function removeFirewallRules(agent: Host): Promise<void> {
  const page = readFileSync(join(project, 'docs/operate/upgrading.md'), 'utf8')
  const [, commands] = /^## Going back$.*?^```sh\n(.*?)^```/ms.exec(page)!
  await agent.run(`set -eo pipefail\n${commands}`)
}
