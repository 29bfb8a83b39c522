/** The simulator of frameworks that compete for offers. */
import { serve } from '../runner.ts'
import { drawOffersPlan } from './plan.ts'
import { runOffers } from './run.ts'

serve(({ seed }, options) => runOffers(drawOffersPlan(seed), options))
