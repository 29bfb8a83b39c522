/** Messages between a detector and the component that owns it. See actors/detector. */
import Type from 'typebox'
import { message } from '../schemas/message.ts'
import { Leader } from './leader.ts'

/** Owner -> detector. */
export const Detect = message(
  'DETECT',
  'Looks for the leader again, because the known one does not answer.',
  Type.Object({}),
)

/** Detector -> owner. Epochs never decrease. */
export const LeaderFound = message('LEADER_FOUND', 'This master is the leader.', Leader.body)

/** Detector -> owner. */
export const NoLeader = message('NO_LEADER', 'No leader is known.', Type.Object({}))

export const detectorToOwner = [LeaderFound, NoLeader] as const
