import { ConfigError, type ConfigProblem } from "@mon/config-file/internal";

/** The most problems that one {@link ConfigError} keeps; more are counted. */
const problemsMax = 100;

/** Collects problems up to a bound and counts the rest. */
export class ProblemList {
  readonly #problems: ConfigProblem[] = [];
  readonly #spoilt = new Set<string>();
  #omitted = 0;

  /** @param spoilt - the key or group that the problem invalidates, if it is not the problem's path; empty for everything */
  add(problem: ConfigProblem, spoilt: string = problem.path): void {
    this.#spoilt.add(spoilt);
    if (this.#problems.length >= problemsMax) {
      this.#omitted++;
      return;
    }
    this.#problems.push(problem);
  }

  /** Whether a problem invalidates the key at `path`, one of its groups, or the whole configuration. */
  spoils(path: string): boolean {
    const names = path.split(".");
    return [...names.keys(), names.length].some((depth) => this.#spoilt.has(names.slice(0, depth).join(".")));
  }

  /** @throws {ConfigError} CONFIG_INVALID when there is any problem */
  throwIfAny(): void {
    if (this.#problems.length > 0) throw new ConfigError(this.#problems, this.#omitted);
  }
}
