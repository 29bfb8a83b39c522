/** The output and the files of a task that the master has forgotten. */
import { PageHeader } from '../components.tsx'
import { href, type PageLocation } from '../location.ts'
import type { SandboxView } from '../view-models.ts'
import { Files } from './files.tsx'
import { Output } from './output.tsx'

const tabs = [
  ['output', 'Output'],
  ['files', 'Files'],
] as const

export function SandboxPage({ view, location }: { view: SandboxView; location: PageLocation }) {
  const { id, agent, host, sandbox } = view
  const tab = location.path[3] === 'files' ? 'files' : 'output'
  const task = { id, agent, sandbox, over: true }
  return (
    <>
      <PageHeader above={<a href="#/tasks">Tasks</a>} title={id}>
        Ran on{' '}
        <a class="link" href={href('agents', agent)}>
          {host}
        </a>
      </PageHeader>
      <nav class="tabs" aria-label="Parts of the task">
        {tabs.map(([path, title]) => (
          <a
            key={path}
            href={href(...location.path.slice(0, 3), path)}
            aria-current={path === tab ? 'page' : undefined}
          >
            {title}
          </a>
        ))}
      </nav>
      {tab === 'files' ? (
        <Files task={task} location={location} />
      ) : (
        <Output key={sandbox} task={task} location={location} />
      )}
    </>
  )
}
