/** Meseta only: which tasks may connect to which. src/resources/network-policy.ts has the rule. */
import Type, { type Static } from 'typebox'
import { named } from '../schemas/schema.ts'

const port = Type.Integer({ minimum: 1, maximum: 65_535 })

const networkPolicy = Type.Object({
  /** Set for the containers of a Compose project. Their role is the project. */
  project: Type.Optional(
    Type.Object({
      /** The networks that they join, and that are external or have a `name`. */
      networks: Type.Optional(Type.Array(Type.String())),
      /** Their other networks, by the names under which other projects may join them: `shop_default`. */
      own_networks: Type.Optional(Type.Array(Type.String())),
      /** All their networks are internal, so they reach nothing outside the cluster. */
      internal: Type.Optional(Type.Boolean()),
    }),
  ),
  /** Every task may connect. */
  open: Type.Optional(Type.Boolean()),
  /** Other teams and projects that may connect, each with the roles below it. */
  reachable_from: Type.Optional(Type.Array(Type.String())),
})
/** What a document says about the connections of its tasks. Their role gives their team. */
export interface NetworkPolicy extends Static<typeof networkPolicy> {}
export const NetworkPolicy = named<NetworkPolicy>('NetworkPolicy', networkPolicy)

const policyPort = Type.Object({
  protocol: Type.Enum(['tcp', 'udp']),
  host_port: port,
  /** Where it leads in a network of the task's own. */
  container_port: Type.Optional(port),
  /** Its project publishes it, so it is closed only to other teams. */
  published: Type.Optional(Type.Boolean()),
})
/** A declared port of a task. */
export interface PolicyPort extends Static<typeof policyPort> {}
export const PolicyPort = named<PolicyPort>('NetworkPolicy.Port', policyPort)

const containerPolicy = Type.Object({
  ...networkPolicy.properties,
  /** The full name of its service. The table of names then has the newest policy. */
  service: Type.Optional(Type.String()),
  ports: Type.Optional(Type.Array(PolicyPort)),
})
/**
 * The policy at the launch, so that a host needs no table to close the ports before the task starts.
 * It covers `ports`, and behind the bridge the container's whole address.
 */
export interface ContainerPolicy extends Static<typeof containerPolicy> {}
export const ContainerPolicy = named<ContainerPolicy>(
  'ContainerInfo.NetworkPolicy',
  containerPolicy,
)
