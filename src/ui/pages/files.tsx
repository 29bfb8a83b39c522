/** The sandbox of a task. */
import { listFiles } from '../calls.ts'
import { EmptyState } from '../components.tsx'
import { bytes, plural } from '../format.ts'
import { usePolled } from '../live.ts'
import { href, hrefWith, type PageLocation } from '../location.ts'
import { type Column, Table } from '../table.tsx'
import { Time } from '../times.tsx'
import type { FileRow, TaskFiles } from '../view-models/index.ts'

export function Files({ task, location }: { task: TaskFiles; location: PageLocation }) {
  const path = location.query.get('path') ?? task.sandbox
  const { value: files, problem } = usePolled(`${task.agent} ${path}`, (signal) =>
    listFiles(task, path, signal),
  )
  const columns: readonly Column<FileRow>[] = [
    {
      title: 'Name',
      look: 'cell rest',
      cell: (file) =>
        file.isFolder ? (
          <a href={hrefWith(location, { path: file.path })}>{file.name}/</a>
        ) : (
          <a
            href={`${href(...location.path.slice(0, 3), 'output')}?file=${encodeURIComponent(file.path)}`}
          >
            {file.name}
          </a>
        ),
    },
    ...(files?.some(({ owner }) => owner !== undefined)
      ? [{ title: 'Owner', look: 'minor', cell: ({ owner }: FileRow) => owner ?? '–' }]
      : []),
    {
      title: 'Changed',
      look: 'number cell below',
      cell: ({ changed }) => <Time at={changed} />,
    },
    {
      title: 'Size',
      look: 'number cell right end',
      cell: ({ size, isFolder, isLink }) =>
        isFolder || isLink ? <span class="muted">{isLink ? 'link' : '–'}</span> : bytes(size),
    },
    {
      title: <span class="unseen">Download</span>,
      look: 'number cell below-right',
      cell: (file) =>
        // A link may lead to a file that is withheld. Its own page tells.
        !file.isFolder &&
        !file.isLink && (
          <a class="link plain" href={file.download} download>
            Download
          </a>
        ),
    },
  ]
  if (files === undefined && problem === undefined) return null
  const folders = trail(task.sandbox, path)
  return (
    <>
      <p class="above">
        <a href={hrefWith(location, { path: '' })}>Sandbox</a>
        {folders.map(({ name, path: to }) => (
          <span key={to}>
            {' / '}
            <a href={hrefWith(location, { path: to })}>{name}</a>
          </span>
        ))}
      </p>
      {problem && <p class="refused">{problem}</p>}
      {files !== undefined && files.length > 0 && (
        <Table label="Files" columns={columns} rows={files} keyOf={({ path: key }) => key} />
      )}
      {files?.length === 0 && !problem && <EmptyState>This folder is empty.</EmptyState>}
      {files !== undefined && files.length > 0 && (
        <p class="foot">{plural(files.length, 'file')}</p>
      )}
    </>
  )
}

/**
 * The folders between the sandbox and the current one. Agents use other names for the sandbox
 * itself.
 */
function trail(sandbox: string, path: string) {
  if (path === sandbox) return []
  const [root = ''] = /^.*?\/runs\/[^/]+/.exec(path) ?? []
  const names = path.slice(root.length).split('/').filter(Boolean)
  return names.map((name, index) => ({
    name,
    path: [root, ...names.slice(0, index + 1)].join('/'),
  }))
}
