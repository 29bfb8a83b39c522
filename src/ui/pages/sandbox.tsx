/** The output and the files of a task that the master has forgotten. */

import { PageHeader, type PageProps } from '../components.tsx'
import { linkTo, Tabs } from '../links.tsx'
import { href } from '../location.ts'
import type { SandboxView } from '../view-models/index.ts'
import { Files } from './files.tsx'
import { Output } from './output.tsx'

export function SandboxPage({ view, location }: PageProps<SandboxView>) {
  const { id, agent, host, sandbox } = view
  const tab = location.path[3] === 'files' ? 'files' : 'output'
  const task = { id, agent, host, sandbox, over: true }
  const link = (path: string, title: string) =>
    [href(...location.path.slice(0, 3), path), title, path === tab] as const
  return (
    <>
      <PageHeader above={<a href="#/tasks">Tasks</a>} title={id}>
        Ran on {linkTo(href('agents', agent), host)}
      </PageHeader>
      <Tabs label="Parts of the task" links={[link('output', 'Output'), link('files', 'Files')]} />
      {tab === 'files' ? (
        <Files task={task} location={location} />
      ) : (
        <Output key={sandbox} task={task} location={location} />
      )}
    </>
  )
}
