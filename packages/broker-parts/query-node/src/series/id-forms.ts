/**
 * A host's id is the `instance` of a series in one of two forms: the series has no such label, or the label has that value. Most
 * watched senders have both, because the history of their state has no labels. Two series of different forms can have the same labels
 * in PromQL only if they are of one metric, so this class remembers the first form of each metric.
 */
export class IdForms {
  readonly #hasLabel = new Map<string, boolean>();

  /** Whether a series has the first form of its metric, or another `instance` than its host's id. */
  isUsual(hostId: string, name: string, label: string | undefined): boolean {
    if (label !== undefined && label !== hostId) return true;
    const first = this.#hasLabel.get(name);
    if (first === undefined) this.#hasLabel.set(name, label !== undefined);
    return first === undefined || first === (label !== undefined);
  }
}
