/** A host that systemd shuts down gives its tasks their grace periods. */
import { Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the shutdown of a host')
const hosts = new Hosts()
test.after(() => hosts.close())

const service = `[service.notes]
command = "true && sh server.sh"
stop_signal = "SIGUSR1"
storage = "10MB"
update = { healthy_after = "1s" }
files."server.sh".content = '''
trap 'sleep 1; echo saved >data/notes; exit' USR1
echo unsaved >data/notes
while :; do sleep 0.1; done
'''`

/** Stops all units as `poweroff` does, but leaves the host on. */
const shutdownUnit = `[Unit]
DefaultDependencies=no
Requires=shutdown.target
After=shutdown.target`

test.skipIf(hostsProblem())(
  'a restart of the daemon leaves a task alone, and a shutdown lets it save',
  { timeoutMs: 240_000 },
  async () => {
    const [host] = await hosts.add(1)
    await host.makeCommandsPatient()
    await host.write('/root/notes.toml', service)
    await host.write('/etc/systemd/system/halfway.target', shutdownUnit)
    await host.run('meseta init && meseta service update notes.toml')
    const notes = () => host.run('find /var/lib/meseta/agent/volumes -name notes -exec cat {} +')
    await host.run('systemctl stop meseta && systemctl start meseta')
    await host.run('until meseta service exec notes -- true; do sleep 0.5; done')
    assert.is((await notes()).trim(), 'unsaved')
    await host.run('systemctl daemon-reload && systemctl start halfway.target')
    assert.is((await notes()).trim(), 'saved')
  },
)

test.run()
