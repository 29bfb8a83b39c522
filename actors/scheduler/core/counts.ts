/** Numbers by key, without the keys whose number is 0. */
export class Counts extends Map<string, number> {
  add(key: string, by: number): void {
    const count = (this.get(key) ?? 0) + by
    if (count === 0) this.delete(key)
    else this.set(key, count)
  }
}
