import { useState } from 'hono/jsx/dom'
import { Count, EmptyState, PageHeader, type PageProps, resourceNames } from '../components.tsx'
import { count, memory, memoryUnit, plural } from '../format.ts'
import { hrefWith } from '../location.ts'
import { may } from '../permissions.ts'
import { RoleForm } from '../role-form.tsx'
import { type Column, Table } from '../table.tsx'
import type { RoleRow, RolesView } from '../view-models/index.ts'
import { RoleShares } from './role-shares.tsx'

type Amount = RoleRow['amounts'][number]

/** The master keeps amounts to three decimal places, and a setting must read as it was entered. */
const exact = new Intl.NumberFormat('en-US', { maximumFractionDigits: 3 })

/**
 * Allocated and offered resources relative to guarantee and limit or, without a limit, to the
 * cluster.
 */
function Quota({ of }: { of: Amount | undefined }) {
  if (of === undefined) return <span class="muted">–</span>
  const { name, total, allocated, offered, guarantee, limit } = of
  const isSize = name === 'mem' || name === 'disk'
  const [unit, size] = isSize ? memoryUnit(limit ?? total) : ['', 1]
  const format = (value: number) => (isSize ? count(value / size) : exact.format(value))
  const whole = limit ?? total
  const part = (value: number) => `${whole > 0 ? Math.min(100, (100 * value) / whole) : 0}%`
  return (
    <span class="quota">
      <span class="bar" style={{ '--allocated': part(allocated), '--offered': part(offered) }}>
        {offered > 0 && <i />}
        {guarantee !== undefined && (
          <u style={{ left: part(guarantee) }} title={`guarantee ${format(guarantee)} ${unit}`} />
        )}
      </span>
      <span>
        {limit === undefined && isSize ? memory(allocated) : format(allocated)}{' '}
        {limit !== undefined && (
          <span class="muted">
            of {format(limit)} {unit}
          </span>
        )}
      </span>
    </span>
  )
}

export function RolesPage({ view, location }: PageProps<RolesView>) {
  const [edited, setEdited] = useState<string>()
  const of = (row: RoleRow, name: string) => row.amounts.find((each) => each.name === name)
  const limited = view.rows.filter(({ amounts }) =>
    amounts.some(({ limit }) => limit !== undefined),
  )
  const quota = (name: Amount['name'], look: string): Column<RoleRow> => ({
    title: resourceNames[name],
    look,
    cell: (row) => (
      <>
        <span class="phone-only muted">{resourceNames[name]} </span>
        <Quota of={of(row, name)} />
      </>
    ),
  })
  const columns: readonly Column<RoleRow>[] = [
    {
      title: 'Role',
      look: 'cell',
      cell: ({ name, depth }) => (
        <b class="tree" style={{ '--depth': String(depth) }}>
          <a href={hrefWith(location, { role: name })} onClick={() => scrollTo(0, 0)}>
            {name.slice(name.lastIndexOf('/') + 1)}
          </a>
        </b>
      ),
    },
    quota('cpus', 'cell line quotas'),
    quota('mem', 'cell line quotas'),
    ...(['disk', 'gpus'] as const)
      .filter((name) => view.rows.some((row) => of(row, name)))
      .map((name) => quota(name, 'cell line quotas lesser')),
    { title: 'Weight', look: 'number minor cell line', cell: ({ weight }) => exact.format(weight) },
    {
      title: 'Frameworks',
      look: 'number minor',
      cell: ({ frameworks }) => <Count value={frameworks} />,
    },
    {
      title: <span class="unseen">Change</span>,
      look: 'number cell right end',
      cell: ({ name, locked }) =>
        may('change') &&
        !locked && (
          <button type="button" class="button small" onClick={() => setEdited(name)}>
            Change …
          </button>
        ),
    },
  ]
  const { unused } = view
  const chosen = [...view.rows, unused].find((row) => row?.name === edited)
  return (
    <>
      <PageHeader
        title="Roles"
        actions={
          unused &&
          may('change') && (
            <button type="button" class="button" onClick={() => setEdited(unused.name)}>
              Add a role …
            </button>
          )
        }
      >
        {plural(view.rows.length, 'role')}, {limited.length === 0 ? 'none' : count(limited.length)}{' '}
        with a limit
      </PageHeader>
      {chosen && (
        <RoleForm
          key={edited}
          role={chosen}
          listed={view.rows}
          close={() => setEdited(undefined)}
        />
      )}
      <RoleShares chart={view.shares} location={location} />
      {view.rows.length > 0 ? (
        <Table label="Roles" columns={columns} rows={view.rows} keyOf={({ name }) => name} />
      ) : (
        <EmptyState>No framework is subscribed, and no role has a quota or a weight.</EmptyState>
      )}
      <p class="foot">
        <span>
          <i class="swatch allocated" />
          allocated
        </span>
        <span>
          <i class="swatch offered" />
          offered
        </span>
        <span>
          <i class="swatch" />
          free, up to the limit or the size of the cluster
        </span>
        <span>
          <i class="guarantee" />
          guarantee
        </span>
      </p>
    </>
  )
}
