/** `meseta mpi` with the launchers of Debian's Open MPI and MPICH, over two agents. */
import { execSync } from 'node:child_process'
import { accessSync, chmodSync, constants, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { clusterFor } from '../support/cluster.ts'
import { type Ended, Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('MPI programs')
const cluster = clusterFor(test, { agents: 2, resources: 'cpus:2;mem:1024;ports:[31000-31999]' })
const slow = { timeoutMs: 240_000 }
/** Where the commands of a test run. */
const here = join(import.meta.dirname, '../..')
let node: Running | undefined

function begin(...args: string[]): Running {
  return new Running(args, { MESETA_NATS_URL: cluster().natsUrl })
}

function mpi(...args: string[]): Promise<Ended> {
  return begin('mpi', '--cpus', '1', ...args).ended
}

test.before(async () => {
  node = begin('start', 'scheduler', '--work-dir', temporaryDirectory('scheduler'))
  await node.says(/became the leading scheduler/)
})
test.after(async () => {
  node?.child.kill('SIGTERM')
  await node?.ended
})

function isInstalled(program: string): boolean {
  return (process.env.PATH ?? '').split(':').some((directory) => {
    try {
      accessSync(join(directory, program), constants.X_OK)
      return true
    } catch {
      return false
    }
  })
}

const implementations = [
  { kind: 'openmpi', launcher: 'mpirun.openmpi', rank: 'OMPI_COMM_WORLD_RANK' },
  { kind: 'mpich', launcher: 'mpiexec.hydra', rank: 'PMI_RANK' },
]

for (const { kind, launcher, rank } of implementations) {
  const run = test.skipIf(!isInstalled(launcher) && `${launcher} is not installed`)

  run(`${kind}: four ranks on two agents each know their number, without ssh`, slow, async () => {
    const program = `echo $PERL5OPT $${rank}`
    const { code, stdout, stderr } = await mpi(
      '-n',
      '4',
      '-e',
      `MPI_KIND=${kind}`,
      '-e',
      // It would end the launcher, which is in Perl.
      'PERL5OPT=-Mrank',
      '--',
      'sh',
      '-c',
      program,
    )
    assert.is(code, 0, stderr)
    assert.equal(stdout.trim().split('\n').sort(), ['-Mrank 0', '-Mrank 1', '-Mrank 2', '-Mrank 3'])
  })

  run(`${kind}: ranks have the functions of the submitter's shell`, slow, async () => {
    const variables = {
      MESETA_NATS_URL: cluster().natsUrl,
      'BASH_FUNC_module%%': '() { echo "loaded $2"; }',
    }
    const options = ['-n', '2', '--inherit-env', '-e', `MPI_KIND=${kind}`]
    const words = ['mpi', ...options, 'bash', '-c', 'module load gcc', ':']
    const { stdout, stderr } = await new Running(words, variables).ended
    assert.is(stdout, 'loaded gcc\n'.repeat(2), stderr)
  })

  run(`${kind}: a colon is an argument like any other`, slow, async () => {
    const { stdout, stderr } = await mpi('-e', `MPI_KIND=${kind}`, 'echo', "it's", ':', '$x')
    assert.is(stdout, "it's : $x\n", stderr)
  })
}

test('a script behind its interpreter runs here, with the variables from here', slow, async () => {
  const folder = temporaryDirectory('script')
  chmodSync(folder, 0o755)
  writeFileSync(join(folder, 'rank.sh'), 'echo "$(pwd -P) $GREETING $OMPI_COMM_WORLD_RANK"')
  const variables = { MESETA_NATS_URL: cluster().natsUrl, GREETING: 'hello' }
  const words = ['mpi', '-n', '2', '-e', 'GREETING', 'sh', relative(here, join(folder, 'rank.sh'))]
  const { stdout, stderr } = await new Running(words, variables).ended
  assert.equal(stdout.trim().split('\n').sort(), [`${here} hello 0`, `${here} hello 1`], stderr)
})

test('a detached program is a run with an id, and ends at its time limit', slow, async () => {
  const { code, stdout } = await mpi('--detach', '--time-limit', '3s', 'sleep', '1000')
  assert.equal([code, /^mpi-sleep-\w+@\S+\n$/.test(stdout)], [0, true], stdout)
  const { stderr } = await begin('job', 'wait', stdout.trim()).ended
  assert.match(stderr, 'failed: it ran for more than 3 s')
})

test('a program that the ranks cannot find is named', slow, async () => {
  const { code, stderr } = await mpi('no-such-solver')
  assert.match(stderr, /no-such-solver is not in the PATH of the ranks on \S+ .*--inherit-env/)
  assert.is(code, 127)
})

test("a job has the functions of the submitter's shell", slow, async () => {
  const variables = {
    MESETA_NATS_URL: cluster().natsUrl,
    'BASH_FUNC_module%%': '() { echo "loaded $2"; }',
    LATIN: 'caf\uFFFD',
  }
  const out = temporaryDirectory('results')
  const line = 'module load gcc; bash -c "module load mpi"; printenv LATIN || echo none'
  const words = ['job', 'run', '--inherit-env', '--results', out, 'modules', line]
  const { stderr } = await new Running(words, variables).ended
  assert.match(stderr, 'leaves out what is not UTF-8: LATIN.')
  assert.is(readFileSync(join(out, '0/stdout'), 'utf8'), 'loaded gcc\nloaded mpi\nnone\n', stderr)
})

test('the results of a job leave out the downloads that it has not changed', slow, async () => {
  const folder = temporaryDirectory('packed')
  const out = temporaryDirectory('results')
  const pack =
    'mkdir -p env/lib; touch -d @9 env/lib/a env/b env/d; ln -s b env/c; tar -czf env.tgz env'
  execSync(pack, { cwd: folder })
  chmodSync(folder, 0o755)
  const line =
    'echo new >env/lib/new; echo changed >env/b; cp -p env/lib/a env/old; cp -p env/old env/d'
  const words = ['job', 'run', '--fetch', join(folder, 'env.tgz'), '--results', out, 'fit', line]
  const { code, stderr } = await begin(...words).ended
  assert.equal([code, /links/.test(stderr)], [0, false], stderr)
  const copied = readdirSync(join(out, '0'), { recursive: true }).sort()
  assert.equal(copied, [
    'env',
    'env/b',
    'env/d',
    'env/lib',
    'env/lib/new',
    'env/old',
    'stderr',
    'stdout',
  ])
})

test("a gang runs in the submitter's directory, and knows its first task", slow, async () => {
  const folder = temporaryDirectory('home')
  chmodSync(folder, 0o777)
  const variables = { MESETA_NATS_URL: cluster().natsUrl, GREETING: 'hello' }
  const words = [
    ...[
      'job',
      'run',
      '--wait',
      '--together',
      '-n',
      '2',
      '--workdir',
      relative(here, folder),
      '--inherit-env',
      'gang',
    ],
    'echo "$GREETING $MESETA_MASTER" > "rank-$MESETA_INDEX"',
  ]
  const { code, stderr } = await new Running(words, variables).ended
  assert.is(code, 0, stderr)
  const [first = '', second] = [0, 1].map((n) => readFileSync(join(folder, `rank-${n}`), 'utf8'))
  assert.match(first, /^hello \S+:31\d{3}\n$/)
  assert.is(second, first)
})

test.run()
