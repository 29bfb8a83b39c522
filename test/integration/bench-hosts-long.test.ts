/** `meseta bench` across three test hosts of a cluster from `meseta init` and `meseta join`. */
import { benchAcrossHosts } from '../support/bench-across-hosts.ts'
import { Hosts, hostsProblem } from '../support/hosts/index.ts'
import { suite } from '../support/suite.ts'

const test = suite('bench across hosts')
const onHosts = hostsProblem() === undefined ? test : test.skip
const hosts = new Hosts()

/** A busy machine must not cause elections. */
const settings = `[master]
lease_ms = 30000
allocation_interval_ms = 100
[scheduler]
lease_ms = 30000
[agent]
resources = "cpus:2;mem:2048"
`

test.after(() => hosts.close())

onHosts(
  'the command of the manual runs its parts on three hosts',
  { timeoutMs: 600_000 },
  async () => {
    const [server, ...others] = await hosts.add(3)
    for (const host of hosts.all) {
      await host.makeCommandsPatient()
      await host.write('/etc/meseta/config.toml', settings)
    }
    const token = (await server!.run('meseta init')).match(/(?<=^ *meseta join )\S+/gm)?.at(-1)
    await Promise.all(others.map((host) => host.run(`meseta join ${token} ${server!.address}`)))
    await benchAcrossHosts(hosts.all)
  },
)

test.run()
