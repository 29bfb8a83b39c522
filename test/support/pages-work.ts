/**
 * A simulated scheduler of services and jobs: one service is being updated, one waits, and there is
 * a job.
 */

/** Answers by type of call. `name` is a prefix for every name. */
export function workAnswers(name: string, nowMs: number): Record<string, () => object> {
  const now = nowMs / 1000
  const service = {
    name: `${name}web`,
    description: `${name}front page`,
    count: 3,
    running: 3,
    available: 3,
    version: 4,
    state: 'canary',
  }
  const waiting = { ...service, name: `${name}big`, available: 0, state: 'starting' }
  const instances = Array.from({ length: 4 }, (_, index) => ({
    index: index % 3,
    version: index === 3 ? 4 : 3,
    task_id: `${name}web-${index}`,
    agent_id: `a-${index}`,
    hostname: `${name}host-${index}`,
    ports: { [`${name}http`]: 31_000 + index },
    state: 'available',
    launched: now - 600,
  }))
  const run = {
    number: 7,
    due: now - 30,
    cause: 'schedule',
    state: 'running',
    begun: now - 29,
    failures: 0,
    progress: { count: 1, finished: 0, failed: 0, running: 1, waiting: 0 },
    reason: `${name}why`,
    tasks: [{ index: 0, task_id: `${name}backup-7`, hostname: `${name}host-1` }],
  }
  const elements = [0, 1, 2, 3].map((index) => ({
    index,
    task_id: `${name}backup-6-${index}`,
    hostname: `host-${index}`,
  }))
  const failedRun = {
    ...run,
    number: 6,
    state: 'failed',
    ended: now - 20,
    failures: 1,
    reason: '1 of 4 tasks failed; task 3: Command exited with status 9',
    progress: { count: 4, finished: 3, failed: 1, running: 0, waiting: 0 },
    tasks: elements,
    failed_tasks: elements.slice(3),
  }
  const job = {
    name: `${name}backup`,
    trigger: 'every 1m',
    paused: false,
    next: now + 30,
    last: run,
  }
  const route = {
    service: `${name}web`,
    kind: 'http',
    listen: 8080,
    hosts: [`${name}host`],
    path: '/',
    targets: instances.map(({ version }) => ({ version, weight: 25 })),
  }
  const document = { command: `${name}./run`, cpus: 0.1, env: { [`${name}KEY`]: 'hunter2' } }
  const failure = {
    index: 1,
    version: 4,
    task_id: `${name}web-1-failed`,
    agent_id: 'gone',
    hostname: `${name}host`,
    ended: now - 60,
    reason: `${name}exited`,
    exit_code: 7,
  }
  const outcome = { state: 'worked', ended: now - 500 }
  const versions = [
    { number: 3, created: now - 600, document: { ...document, cpus: 1 }, outcome },
    { number: 4, created: now - 90, document, author: `${name}ci` },
  ]
  const waitingRun = {
    position: 1,
    kind: 'job',
    name: job.name,
    run: 8,
    role: '*',
    owner: `${name}ci`,
    share: 0.25,
    weight: 1,
    waiting: 4,
    running: 0,
    submitted: now - 30,
    reason: `${name}why`,
  }
  return {
    GET_SERVICES: () => ({
      get_services: {
        services: [
          service,
          {
            ...waiting,
            reason: `${name}fits nowhere`,
            reasons: [{ code: 'FITS_NOWHERE', message: 'fits nowhere' }],
          },
        ],
      },
    }),
    GET_SERVICE: () => ({
      get_service: {
        service,
        document,
        versions: [3, 4],
        reverts_to: 3,
        failures: [{ ...failure, version: 2, task_id: 'web-old' }, failure],
      },
    }),
    GET_VERSIONS: () => ({ get_versions: { versions } }),
    PROMOTE_SERVICE() {
      service.state = 'updating'
      return {}
    },
    GET_INSTANCES: () => ({ get_instances: { instances } }),
    GET_ROUTES: () => ({ get_routes: { routes: [route] } }),
    GET_SCHEDULER: () => ({ get_scheduler: { framework_ids: ['f-1'] } }),
    GET_QUEUE: () => ({ get_queue: { queue: [waitingRun] } }),
    GET_JOBS: () => ({ get_jobs: { jobs: [job] } }),
    GET_JOB: () => ({
      get_job: { job, document, next: [now + 30, now + 90], runs: [run, failedRun] },
    }),
  }
}
