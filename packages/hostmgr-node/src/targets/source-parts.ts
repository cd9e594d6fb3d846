import type { TargetGroup, TargetSink } from "@mon/hostmgr/targets";
import { failureText } from "@mon/http-client/internal";

/** The groups of a source whose parts fail independently, such as files or DNS names. A part that fails keeps its last groups. */
export class SourceParts {
  #groups = new Map<string, readonly TargetGroup[]>();
  #error = "";
  readonly #concurrency: number;

  constructor(concurrency = 8) {
    this.#concurrency = concurrency;
  }

  /** Loads the named parts, forgets all others, and reports the result. */
  async refresh(
    names: Iterable<string>,
    sink: TargetSink,
    load: (name: string) => Promise<readonly TargetGroup[]>,
  ): Promise<void> {
    const groups = new Map([...names].map((name) => [name, this.#groups.get(name) ?? []]));
    this.#groups = groups;
    const errors: string[] = [];
    const queue = groups.keys();
    const work = async (): Promise<void> => {
      for (const name of queue) {
        try {
          groups.set(name, await load(name));
        } catch (error) {
          errors.push(`${name}: ${failureText(error)}`);
        }
      }
    };
    await Promise.all(Array.from({ length: this.#concurrency }, work));
    this.#error = errorSummary(errors);
    this.report(sink);
  }

  /** Reports the current groups, which include those that a running refresh has loaded. */
  report(sink: TargetSink): void {
    sink.update([...this.#groups.values()].flat(), this.#error);
  }
}

/** Describes the errors of a source's parts in a way that does not depend on their order. Returns an empty string for none. */
export function errorSummary(errors: readonly string[]): string {
  const [first = "", ...others] = new Set(errors.toSorted());
  return others.length === 0 ? first : `${first} (and ${others.length} more)`;
}
