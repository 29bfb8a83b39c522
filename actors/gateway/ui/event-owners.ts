/** The team that an event is about, so that one team's events do not push out another's. */
import { LRUCache } from 'lru-cache'
import type { ClusterEvent } from '../../../protocol/master/events.ts'
import type { FrameworkInfo } from '../../../protocol/v1/index.ts'
import { roleOfTaskId, splitTaskId } from '../../../protocol/work/names.ts'
import { type Acls, allocatedRole, noAcls } from '../../../src/security/acl/index.ts'
import { ownerOfFramework, ownerOfRole } from '../../../src/security/acl/owners.ts'

const frameworksMax = 10_000

export class EventOwners {
  acls: Acls = noAcls
  /** By the id of the framework. Most events name no role. */
  readonly #known = new LRUCache<string, string>({
    maxSize: frameworksMax,
    sizeCalculation: () => 1,
  })

  get hasTeams(): boolean {
    return this.acls.teamRoles.size > 0
  }

  of(event: ClusterEvent | undefined): string {
    switch (event?.type) {
      case 'TASK_ADDED': {
        const { task } = event.task_added
        const owner = ownerOfRole(this.acls, allocatedRole(task))
        // Only the scheduler of services, which works for all teams, names the role in each id.
        return owner === this.#inId(task.task_id.value)
          ? owner
          : this.#note(task.framework_id.value, owner)
      }
      case 'TASK_UPDATED': {
        const { framework_id, status } = event.task_updated
        return this.#known.get(framework_id.value) || this.#inId(status.task_id.value)
      }
      case 'FRAMEWORK_ADDED':
        return this.#ofFramework(event.framework_added.framework.framework_info)
      case 'FRAMEWORK_UPDATED':
        return this.#ofFramework(event.framework_updated.framework.framework_info)
      case 'FRAMEWORK_REMOVED':
        return this.#ofFramework(event.framework_removed.framework_info)
      case 'FRAMEWORK_DISCONNECTED':
        return this.#known.get(event.framework_disconnected.framework_id.value) ?? ''
      default:
        return ''
    }
  }

  #inId(taskId: string): string {
    return ownerOfRole(this.acls, roleOfTaskId(splitTaskId(taskId).task_id))
  }

  #ofFramework(info: FrameworkInfo): string {
    return this.#note(info.id?.value ?? '', ownerOfFramework(this.acls, info))
  }

  #note(framework: string, owner: string): string {
    this.#known.set(framework, owner)
    return owner
  }
}
