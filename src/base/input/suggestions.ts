/** Suggestions for mistyped words. */
import { closestMatch } from 'leven'

/**
 * The candidate that differs least from the word (edit distance), if it differs in at most a third of
 * its letters, rounded up. The first one wins among equals.
 */
export function nearest(word: string, candidates: readonly string[]): string | undefined {
  return closestMatch(word, candidates, { maxDistance: Math.ceil(word.length / 3) })
}

/** The nearest candidate as a question; undefined if none is near. */
export function didYouMean(word: string, candidates: readonly string[]): string | undefined {
  const near = nearest(word, candidates)
  return near === undefined ? undefined : `Did you mean ${near}?`
}
