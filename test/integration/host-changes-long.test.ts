/** Containers on a host whose files change. */
import { basename } from 'node:path'
import { hostsProblem } from '../support/hosts/index.ts'
import { upOnHost } from '../support/hosts/up.ts'
import { dockerArchive } from '../support/image.ts'
import { imagesProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('changes of a host')
const onHost = test.skipIf(imagesProblem() ?? hostsProblem())
const host = upOnHost(test, '--agents 1')
const slow = { timeoutMs: 300_000 }
const patiently = { timeoutMs: 120_000, intervalMs: 1000 }
const image = '/srv/app.tar'

onHost('tasks keep their own files when those of the host are replaced', slow, async () => {
  const archive = dockerArchive({ Env: ['PATH=/bin'] })
  await host().copy(archive, '/root')
  const plain = {
    command: 'exec sleep 999',
    user: 'root',
    net: 'bridge',
    ports: { http: { to: 80 } },
  }
  const services = { plain, boxed: { ...plain, image, extra_hosts: { nas: '10.99.0.7' } } }
  await host().write('/root/app.json', JSON.stringify({ service: services }))
  await host().run(`mv /root/${basename(archive)} ${image}; echo nameserver 10.99.0.53 >/etc/resolv.conf
    meseta apply -f /root/app.json`)
  const read = (name: string): Promise<string> =>
    host().run(`meseta service exec ${name} 0 -- cat /etc/hosts /etc/resolv.conf`)
  // Only the resolver's file has a search list.
  const own = { plain: /^search/m, boxed: /nas.*^search/ms }
  const haveOwnFiles = async (): Promise<void> => {
    for (const [name, pattern] of Object.entries(own))
      await until(async () => pattern.test(await read(name)), {
        what: `the files of ${name}`,
        ...patiently,
      })
  }
  await haveOwnFiles()
  await host().run(
    'cd /etc; for file in hosts resolv.conf; do cp -p $file new && mv new $file || exit; done',
  )
  await haveOwnFiles()
})

onHost('a task keeps its names when resolv.conf becomes a link to nowhere', slow, async () => {
  await host().run('ln -sf /nowhere /etc/resolv.conf')
  await until(() => host().run('meseta service exec plain 0 -- grep ^search /etc/resolv.conf'), {
    what: 'its own file',
    ...patiently,
  })
})

onHost('an image starts without those files', slow, async () => {
  await host().run('rm -f /etc/hosts /etc/timezone && ln -sf /nowhere /etc/resolv.conf')
  const run = `meseta run --image ${image} --volume /etc/timezone:/etc/timezone:ro -- echo ran`
  assert.match(await host().run(run), /^ran$/m)
})

onHost('a privileged container is alone in its top control group', slow, async () => {
  // The kernel lists a process that the container cannot see as 0.
  const run = `meseta run --privileged --image ${image} -- cat /sys/fs/cgroup/cgroup.procs`
  assert.is((await host().run(run)).trim(), '1')
})

onHost('a new policy applies to an image that the agent has stored', slow, async () => {
  await host().write('/etc/containers/policy.json', '{"default":[{"type":"reject"}]}')
  const said = await host().run(`! meseta run --image ${image} -- echo ran 2>&1`)
  assert.match(said, "the host's policy rejects the image")
})

onHost(
  "root renames into storage with another user's file, also after a restart",
  slow,
  async () => {
    const command = `touch new && chown nobody new && perl -e 'rename "new", "data/$$" or die $!' &&
    ls data/ | wc -l >/srv/count; exec sleep 999`
    const db = { command, user: 'root', storage: 16, update: { healthy_after: 1 } }
    await host().write('/root/db.json', JSON.stringify({ service: { db } }))
    for (const [index, start] of ['apply -f /root/db.json', 'service restart db'].entries()) {
      await host().run(`meseta ${start}`)
      await until(() => host().run(`grep -x ${index + 1} /srv/count`), {
        what: 'the file',
        ...patiently,
      })
    }
  },
)

onHost('the output of a job without an image has times', slow, async () => {
  await host().run('meseta job run --wait hello -- echo hello')
  assert.match(await host().run('meseta job logs --timestamps hello'), /^\d{4}-\S+Z hello$/m)
})

test.run()
