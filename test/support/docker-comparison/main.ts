/**
 * Runs the cases under dockerd with Compose, and under `meseta up`, and prints `Observed` as JSON. Start it in
 * network and mount namespaces of its own. Test hosts would not do, because they may lack the limits of control groups.
 */
import { execFile, execFileSync } from 'node:child_process'
import { chmodSync, mkdirSync, openSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { DockerDaemon } from '../docker.ts'
import { meseta, Running } from '../meseta.ts'
import { temporaryDirectory } from '../temp.ts'
import { until } from '../wait.ts'
import { cases, composeFile, type Owner, projectFiles, trustedCapabilities } from './cases.ts'
import { capabilitiesIn } from './facts.ts'

/** What the probe has printed, by case. `exec` is a further process in the container of `defaults`. */
export type Outputs = Record<string, string>

export interface Observed extends Record<Owner | 'docker', Outputs> {
  /** Those of the agent and of dockerd. */
  readonly namespaces: readonly string[]
}

const directory = temporaryDirectory('comparison')
const place = (...names: string[]) => join(directory, ...names)
const run = (program: string, ...args: string[]) =>
  execFileSync(program, args, { encoding: 'utf8' }).trim()

function write(files: Record<string, string>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(place(path, '..'), { recursive: true })
    writeFileSync(place(path), text)
  }
}

function makeImage(daemon: DockerDaemon): void {
  const macros = run('cc', '-dM', '-E', '-include', 'sys/syscall.h', '-xc', '/dev/null')
  // The kernel lets no filter see the calls for its own probes.
  const calls = [...macros.matchAll(/^#define __NR_(?!uretprobe|uprobe|syscalls)(\w+)/gm)]
  write({
    'calls.h': calls.map(([, name]) => `CALL(${name})\n`).join(''),
    'root/etc/passwd': 'root:x:0:0::/root:/probe\napp:x:1000:1001::/home/app:/probe\n',
    'root/etc/group': 'root:x:0:\nwheel:x:10:root\naudio:x:29:\nvideo:x:44:app\napp:x:1001:\n',
  })
  mkdirSync(place('root/tmp'))
  chmodSync(place('root/tmp'), 0o1777)
  const source = join(import.meta.dirname, 'probe.c')
  run('cc', '-static', '-pthread', '-I', directory, '-o', place('root/probe'), source)
  run('tar', '-cf', place('root.tar'), '-C', place('root'), '.')
  daemon.call('import', '--change=CMD ["/probe", "stay"]', place('root.tar'), 'probe')
  daemon.call('save', '--output', place('probe.tar'), 'probe')
  chmodSync(place('probe.tar'), 0o644)
}

/** Docker 20.10 cannot start a privileged container on a machine that lacks a capability. Later ones leave it out. */
function limitDockerToMachine(): void {
  const [, mask = ''] = /^CapBnd:\s(\w+)/m.exec(readFileSync('/proc/self/status', 'utf8')) ?? []
  const edits = capabilitiesIn(mask, false).map((name) => `s/,"CAP_${name}"//g`)
  // It runs in the folder of the container's bundle.
  const script = `case " $* " in *" create "*) sed -i '${edits.join(';')}' config.json; esac`
  write({ 'bin/runc': `#!/bin/sh\n${script}\nexec ${run('which', 'runc')} "$@"\n` })
  chmodSync(place('bin/runc'), 0o755)
  process.env.PATH = `${place('bin')}:${process.env.PATH}`
}

/** The kernel removes it when this process ends. */
function makeLoopDevice() {
  write({ disk: ' '.repeat(4096) })
  const LOOP = run('losetup', '--find', '--show', place('disk'))
  openSync(LOOP, 'r')
  run('losetup', '--detach', LOOP)
  return { LOOP, DISK: run('stat', '--format=%Hr:%Lr', LOOP) }
}

/** Returns the path of its Compose file. */
function makeProject(name: string, owner: Owner): string {
  const files = { 'compose.yaml': composeFile(owner), ...projectFiles }
  write(Object.fromEntries(Object.entries(files).map(([path, text]) => [`${name}/${path}`, text])))
  return place(name, 'compose.yaml')
}

async function outputsOf(owner: Owner, read: (name: string) => string | Promise<string>) {
  const outputs: Outputs = {}
  for (const [name, { teams }] of Object.entries(cases)) {
    if (owner !== 'operator' && !teams.includes(owner)) continue
    const whole = async () => /^.*\nend\tyes/s.exec(await read(name))?.[0]
    outputs[name] = await until(whole, { what: `${name} of ${owner}`, timeoutMs: 120_000 })
  }
  return outputs
}

async function underDocker(daemon: DockerDaemon, variables: object): Promise<Outputs> {
  const env = { PATH: process.env.PATH, ...variables, IMAGE: 'probe', COMPOSE_HTTP_TIMEOUT: '600' }
  const file = makeProject('docker', 'operator')
  const args = ['-H', `unix://${daemon.socket}`, '-f', file, 'up', '--detach']
  await promisify(execFile)('docker-compose', args, { env, cwd: place('docker') })
  const outputs = await outputsOf('operator', (name) => daemon.call('logs', `docker_${name}_1`))
  return { ...outputs, exec: daemon.call('exec', 'docker_defaults_1', '/probe') }
}

async function as(login: string, line: string, variables = {}): Promise<string> {
  const MESETA_CONFIG = place('up/security/credentials', `${login}.toml`)
  const env = { MESETA_CONFIG, MESETA_REQUEST_TIMEOUT_MS: '60000', ...variables }
  const args = line.split(' ')
  // In this process, `task exec` would write to its standard output.
  const ended = args[0] === 'task' ? new Running(args, env).ended : meseta(args, env)
  const { code, stdout, stderr } = await ended
  if (code !== 0) throw new Error(`meseta ${line}: ${stdout}${stderr}`)
  return stdout
}

/** Each team has one member, `NAME-member`. */
async function addTeams(loop: string): Promise<void> {
  const allowed = `--users root,app,1234,app:audio --capabilities ${trustedCapabilities}`
  const lifted = '--new-privileges --no-memory-limit --processes none'
  await as('admin', 'team add team')
  await as('admin', `team add trusted ${allowed} ${lifted}`)
  for (const team of ['team', 'trusted']) {
    await as('admin', `team member add ${team} ${team}-member --dir ${place('up/security')}`)
    await as('admin', `security issue member ${team}-member --dir ${place('up/security')}`)
  }
  const paths = { values: [loop, place('trusted/%')] }
  const mount_host_paths = [{ principals: { values: ['trusted-member'] }, paths }]
  write({ 'acls.json': JSON.stringify({ mount_host_paths }) })
  await as('admin', `acl set ${place('acls.json')}`)
}

async function underMeseta(owner: Owner, variables: object): Promise<Outputs> {
  const login = owner === 'operator' ? owner : `${owner}-member`
  const file = makeProject(owner, owner)
  const apply = () => as(login, `apply -f ${file}`, { ...variables, IMAGE: place('probe.tar') })
  // The scheduler learns of the teams and rules a moment later.
  await until(apply, { what: `the project of ${owner}` })
  const outputs = await outputsOf(owner, (name) => {
    const service = name === 'sidecar' ? 'main --part sidecar' : name
    return as(login, `service logs ${owner}/${service}`)
  })
  const { instances } = JSON.parse(await as(login, `service info ${owner}/defaults -o json`))
  return { ...outputs, exec: await as(login, `task exec ${instances[0].task_id} /probe`) }
}

process.umask(0o022)
chmodSync(directory, 0o755)
run('ip', 'link', 'set', 'lo', 'up')
// As under systemd. The mounts are private by now, so nothing spreads to the machine.
run('mount', '--make-rshared', '/')
run('mount', '-t', 'tmpfs', 'tmpfs', '/run')
const size = ['--agents', '1', '--resources', 'cpus:16;mem:16000;disk:16000']
const up = new Running(['up', '--secure', '--work-dir', place('up'), ...size], {
  MESETA_AGENT_NAMES: 'true',
})
const daemon = new DockerDaemon()
try {
  limitDockerToMachine()
  await daemon.start()
  makeImage(daemon)
  const variables = makeLoopDevice()
  const docker = await underDocker(daemon, variables)
  await up.says(/is up/)
  await addTeams(variables.LOOP)
  const kinds = ['cgroup', 'ipc', 'mnt', 'net', 'pid', 'user', 'uts']
  const observed: Observed = {
    docker,
    operator: await underMeseta('operator', variables),
    team: await underMeseta('team', variables),
    trusted: await underMeseta('trusted', variables),
    namespaces: ['self', daemon.pid].flatMap((pid) =>
      kinds.map((kind) => readlinkSync(`/proc/${pid}/ns/${kind}`)),
    ),
  }
  process.stdout.write(JSON.stringify(observed))
} finally {
  up.child.kill('SIGINT')
  await Promise.all([up.ended, daemon.stop()])
}
