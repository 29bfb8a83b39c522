/**
 * Maps roles to nodes of the share tree. The node of role `a/b` is a child of the node of `a`. A
 * role's own frameworks are children of a separate node called `.`, so that together they compete
 * with the role's subroles as one sibling. If `a` has three frameworks and the subrole `a/b`, then
 * `a/b` gets half of what `a` gets, and each framework a sixth.
 *
 * A role exists while the role or one of its subroles has frameworks.
 */
import type { Quota, Quotas } from '../quotas/quota.ts'
import { ROOT, type ShareTree } from './share-tree.ts'

export interface Role {
  readonly path: string
  readonly parent: Role | undefined
  readonly node: number
  /** The quota of the role's top-level role. */
  quota: Quota | undefined
  /** The latest `opened` of all clients in the role and its subroles. */
  opened: number
  /** The node `.` of the role's own frameworks. Undefined while the role has none. */
  members: number | undefined
}

/** Name of the node for a role's own frameworks. No part of a role's name can be a single dot. */
const MEMBERS = '.'

export class Roles {
  readonly #tree: ShareTree
  readonly #quotas: Quotas
  readonly #roles = new Map<string, Role>()
  /** By node. */
  readonly #byNode: Array<Role | undefined> = []
  /** By the node of the role's own frameworks. */
  readonly #byMembers: Array<Role | undefined> = []
  /** By path. A weight may be set before its role exists. Absent: 1. */
  readonly #weights = new Map<string, number>()

  constructor(tree: ShareTree, quotas: Quotas) {
    this.#tree = tree
    this.#quotas = quotas
  }

  /** Adds a framework to a role. Returns the new leaf, which is inactive and has no holdings. */
  join(path: string, framework: string): number {
    const role = this.#require(path)
    if (role.members === undefined) {
      role.members = this.#tree.add(role.node, MEMBERS)
      this.#byMembers[role.members] = role
    }
    return this.#tree.add(role.members, framework)
  }

  /** Removes a leaf without holdings from its role, and each role above it that is now empty. */
  leave(path: string, leaf: number): void {
    this.#tree.remove(leaf)
    let role = this.#roles.get(path)
    if (role?.members !== undefined && !this.#tree.hasChildren(role.members)) {
      this.#tree.remove(role.members)
      this.#byMembers[role.members] = undefined
      role.members = undefined
    }
    for (; role !== undefined && !this.#tree.hasChildren(role.node); role = role.parent) {
      this.#tree.remove(role.node)
      this.#byNode[role.node] = undefined
      this.#roles.delete(role.path)
    }
  }

  /** The role whose own frameworks are children of this node; undefined for other nodes. */
  atMembers(node: number): Role | undefined {
    return this.#byMembers[node]
  }

  /** The role of a node; undefined if it is the node of a role's own frameworks. */
  at(node: number): Role | undefined {
    return this.#byNode[node]
  }

  /** All roles, parents first. */
  [Symbol.iterator](): Iterator<Role> {
    return this.#roles.values()
  }

  find(path: string): Role | undefined {
    return this.#roles.get(path)
  }

  /** `weight` must be above 0. The weight applies to the role together with its subroles. */
  setWeight(path: string, weight: number): void {
    this.#weights.set(path, weight)
    const role = this.#roles.get(path)
    if (role !== undefined) this.#tree.setWeight(role.node, weight)
  }

  /** Must be called when the quotas have changed. */
  refreshQuotas(): void {
    for (const role of this.#roles.values()) role.quota = this.#quotas.of(role.path)
  }

  #require(path: string): Role {
    const known = this.#roles.get(path)
    if (known !== undefined) return known
    const slash = path.lastIndexOf('/')
    const parent = slash < 0 ? undefined : this.#require(path.slice(0, slash))
    const node = this.#tree.add(parent?.node ?? ROOT, path.slice(slash + 1))
    this.#tree.setWeight(node, this.#weights.get(path) ?? 1)
    const quota = this.#quotas.of(path)
    const role: Role = { path, parent, node, quota, opened: 0, members: undefined }
    this.#roles.set(path, role)
    this.#byNode[node] = role
    return role
  }
}
