/** Meseta only: the names that a container has and resolves. */
import Type, { type Static } from 'typebox'
import { named } from '../schemas/schema.ts'

/** Stands for the address at which a container reaches its host. */
export const HOST_GATEWAY = 'host-gateway'

/** Agents write these into files, so each is one word. */
const name = Type.String({ pattern: '^[\\w.-]{1,254}$' })
const address = Type.String({ pattern: `^(?:[\\da-fA-F.:]{2,45}|${HOST_GATEWAY})$` })

const containerNames = Type.Object({
  /** In the network `bridge`: tasks on its host reach all its ports by name. */
  all_ports: Type.Optional(
    Type.Object({
      /** Of the main task of its instance, as in the table of names. */
      task_id: Type.String(),
      /** The full name of its service. */
      service: Type.Optional(Type.String()),
      /** Or the name of its job, without the role. */
      job: Type.Optional(name),
    }),
  ),
  /** Follows the container's `hostname` in its full form. */
  domainname: Type.Optional(name),
  /** More lines for /etc/hosts. */
  extra_hosts: Type.Optional(Type.Array(Type.Object({ name, address }))),
  /** In place of the host's name servers. */
  dns: Type.Optional(Type.Array(address)),
  /** In place of the host's search domains. */
  dns_search: Type.Optional(Type.Array(name)),
})
export interface ContainerNames extends Static<typeof containerNames> {}
export const ContainerNames = named<ContainerNames>('ContainerInfo.Names', containerNames)
