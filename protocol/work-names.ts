/**
 * A role is the namespace of its services and jobs. The full name of one is `ROLE/NAME`, or only
 * `NAME` in the scheduler's default role. A role may contain slashes, and a name may not.
 */

/** Undefined: the default role. */
export function roleOfName(fullName: string): string | undefined {
  const slash = fullName.lastIndexOf('/')
  return slash < 0 ? undefined : fullName.slice(0, slash)
}

export function shortName(fullName: string): string {
  return fullName.slice(fullName.lastIndexOf('/') + 1)
}

/** A name that has a role keeps it. */
export function qualifyName(name: string, role: string | undefined): string {
  return role === undefined || name.includes('/') ? name : `${role}/${name}`
}
