/** The variables that a task will have, as far as its document tells. For checks before it starts. */
import type { JobDocument, ServiceDocument, TaskDocument } from './spec.ts'
import type { Variables } from './substitution.ts'

/** Their values are not known yet, so they are empty. */
export function variablesOf(
  document: ServiceDocument | JobDocument,
  task: TaskDocument,
): Variables {
  const hasOwn = document.port_variables !== false
  const ports = hasOwn ? Object.keys(document.ports) : []
  const names = [
    ...Object.keys(task.env),
    ...Object.keys(task.secrets ?? {}),
    ...['MESOS_SANDBOX', ...(hasOwn ? ['HOST'] : [])],
    ...(ports.length > 0 ? ['PORT'] : []),
    ...ports.flatMap((port, index) => [`PORT${index}`, `PORT_${upper(port)}`]),
  ]
  // Which of the scheduler's own exist depends on the launch, so the agent checks those.
  const isKnown = (name: string) => names.includes(name) || name.startsWith('MESETA_')
  return { names, valueOf: (name) => (isKnown(name) ? '' : undefined) }
}

function upper(name: string): string {
  return name.toUpperCase().replaceAll('-', '_')
}
