/**
 * Messages of a replicated log: between its replicas and proposers, and between a writer and its
 * client. A log is an endless sequence of positions, starting from 0. Each holds at most one body,
 * chosen by a quorum of replicas (Multi-Paxos).
 *
 * Two numbers matter: a *proposal* (the ballot) orders the writers, and a *position* orders the
 * entries.
 */
export * from './members.ts'
export * from './reading.ts'
export * from './recovery.ts'
export * from './replica.ts'
export {
  Ballot,
  Body,
  CLOCK_DRIFT,
  Ensemble,
  Entry,
  Generations,
  Lease,
  Status,
  Voted,
  Votes,
} from './values.ts'
export * from './voting.ts'
export * from './writer.ts'
