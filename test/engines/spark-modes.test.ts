/** One table of submissions, each of which has the same result wherever its driver runs. */
import { readFileSync } from 'node:fs'
import { hostsProblem } from '../support/hosts/index.ts'
import { upOnHost } from '../support/hosts/up.ts'
import { dockerArchive } from '../support/image.ts'
import { assert, suite } from '../support/suite.ts'
import { program } from './programs.ts'
import { thriftyJava } from './support/cluster.ts'
import { sparkPrograms } from './support/spark.ts'

const test = suite('Spark in both modes')
const withHosts = test.skipIf(hostsProblem())
const limit = { timeoutMs: 1_200_000 }
const prefix = program('spark')
const host = upOnHost(test, "--agents 1 --resources 'cpus:4;mem:8192;gpus:2'")
const java = `JAVA_TOOL_OPTIONS=${thriftyJava.JAVA_TOOL_OPTIONS}`

const files = {
  'conf/spark-defaults.conf': 'spark.sql.session.timeZone \\\n  Asia/Tokyo\nspark.files data/*.txt',
  'conf/spark-env.sh': 'OWN_SCRIPT="from spark-env.sh"',
  'data/a.txt': '',
  'data/b.txt': '',
  'data/c.csv': '',
  'python/bin/python': '#!/bin/sh\nOWN_PYTHON=packed exec python3 "$@"',
  'python/note': 'from a URL',
  'small/note': 'from a file',
  'shared/note': 'from a shared folder',
  'gpus.sh': `#!/bin/sh\necho '{"name": "gpu", "addresses": ["0"]}'`,
}

const folder = '/var/tmp/work'
let prepared: Promise<{ url: string; requests(): string }> | undefined

/** The user's files, and a web server for them. */
async function prepare() {
  for (const [path, text] of Object.entries(files))
    await host().write(`${folder}/${path}`, text, 0o755)
  await host().write(
    `${folder}/image.tar`,
    readFileSync(dockerArchive({}, { note: 'from an image' })),
  )
  await host().run(
    `cd ${folder} && tar -C python -czf env.tar.gz . && tar -C small -czf small.tgz .`,
  )
  const server = host().start(`cd ${folder} && exec python3 -u -m http.server --bind 127.0.0.1 0`)
  const [, port] = await server.says(/port (\d+)/)
  return { url: `http://127.0.0.1:${port}`, requests: () => server.stderr }
}

interface Submission {
  readonly env?: readonly string[]
  words(url: string): readonly string[]
  expected(mode: string): object
  /** How often the web server sends the file. */
  readonly downloads?: number
}

const conf = (...pairs: string[]) => pairs.flatMap((pair) => ['--conf', pair])
const surroundings = `${sparkPrograms}/surroundings.py`
const packed = { zone: null, files: [], variables: { OWN_PYTHON: 'packed' }, arguments: [] }
const found = ['packed', 'from a URL', 'from a file', 'from a shared folder']

const submissions: Record<string, Submission> = {
  'defaults, variables and patterns count': {
    env: ['SPARK_CONF_DIR=conf', 'TZ=Europe/Oslo', 'LANG=C.UTF-8', 'OWN_NAMED=mine'],
    words: () => [
      '--driver-env',
      'OWN_NAMED',
      '--driver-env',
      'OWN_GIVEN=a b',
      surroundings,
      'größe',
    ],
    expected: () => ({
      zone: 'Asia/Tokyo',
      files: ['a.txt', 'b.txt'],
      variables: {
        OWN_SCRIPT: 'from spark-env.sh',
        OWN_NAMED: 'mine',
        OWN_GIVEN: 'a b',
        TZ: 'Europe/Oslo',
      },
      arguments: ['größe'],
    }),
  },
  'the Python of the driver is in a local archive': {
    words: () => [
      '--archives',
      'env.t*z#env',
      ...conf('spark.pyspark.python=./env/bin/python'),
      surroundings,
    ],
    expected: () => packed,
  },
  'the Python of the driver is in an archive that Hadoop reads': {
    env: ['PYSPARK_PYTHON=env/bin/python'],
    words: () => [
      ...conf(`spark.hadoop.fs.viewfs.mounttable.lab.link./work=file://${folder}`),
      ...['--archives', 'viewfs://lab/work/env.tar.gz#env', surroundings],
    ],
    expected: () => packed,
  },
  'a barrier stage with GPUs finds all kinds of archives, and a URL is fetched once': {
    env: ['PYSPARK_PYTHON=./env/bin/python'],
    words: (url) => [
      ...['--num-executors', '2', '--fetch', `${folder}/gpus.sh`],
      ...conf('spark.executor.resource.gpu.amount=1', 'spark.task.resource.gpu.amount=1'),
      ...conf('spark.executor.resource.gpu.discoveryScript=./gpus.sh'),
      ...conf('spark.python.authenticate.socketTimeout=300s', `spark.executorEnv.${java}`),
      '--archives',
      `${url}/env.tar.gz#env,small.tgz#small,local:${folder}/shared,docker-archive:${folder}/image.tar#image`,
      ...[`${sparkPrograms}/archives.py`, 'env', 'small', 'shared', 'image'],
    ],
    expected: (mode) => ({
      driver: found,
      // Only agents mount images.
      image: mode === 'cluster',
      tasks: [0, 1].map(() => [...found, 'from an image', '0']),
    }),
    // Once for the agent, and once for the submitter's machine.
    downloads: 2,
  },
}

for (const [what, { env = [], words, expected, downloads }] of Object.entries(submissions)) {
  withHosts(what, limit, async () => {
    prepared ??= prepare()
    const { url, requests } = await prepared
    for (const mode of ['cluster', 'client']) {
      const { code, stdout, stderr } = await host().try([
        ...['env', '-C', folder, `PATH=${prefix}/bin:/usr/local/bin:/usr/bin:/bin`, ...env],
        ...['meseta', 'spark', 'submit', '--deploy-mode', mode, '--driver-env', java],
        ...[...conf('spark.ui.enabled=false'), ...words(url)],
      ])
      const [, seen = 'null'] = /^seen: (.*)/m.exec(stdout) ?? []
      assert.is(code, 0, `${mode}: ${stdout}${stderr}`)
      assert.equal(JSON.parse(seen), expected(mode), `${mode}: ${seen}`)
    }
    if (downloads !== undefined) assert.is(requests().match(/"GET /g)?.length, downloads)
  })
}

test.run()
