/** The two frameworks of `work/`. Each keeps the SDK of the last release while its host is upgraded. */
import type { Host } from '../support/hosts/index.ts'
import { pythonCommand } from '../support/python.ts'

/** Call it while the host has the last release. */
export async function keepSdks(host: Host): Promise<void> {
  const python = pythonCommand('/opt/former/node_modules/meseta/dist/src/python').join(' ')
  await host.write('/opt/former/python', `#!/bin/sh\nexec ${python} "$@"\n`, 0o755)
  await host.run(
    'cd /opt/former && mkdir node_modules && cp -al /usr/lib/meseta/lib node_modules/meseta',
  )
}

/**
 * Starts the framework in JavaScript with a new login of an admin, or starts it again. The framework
 * in Python is a service of the team lab.
 */
export async function startInJavaScript(server: Host): Promise<void> {
  const printed = await server.run('meseta security issue framework in-javascript 2>&1')
  const [, variables] = /Use it with: (.*)/.exec(printed)!
  await server.run(`set -e
    systemctl stop in-javascript || true
    cp work/framework.mjs /opt/former
    systemd-run --collect --unit in-javascript --working-directory /opt/former \\
      env ${variables} node_modules/meseta/node framework.mjs`)
}
