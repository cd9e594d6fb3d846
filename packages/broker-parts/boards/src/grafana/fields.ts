/** Values with which Grafana writes an option that is not in use. */
const unsetValues = new Set<unknown>([undefined, null, false, "", "auto", "none", "off"]);
const depthMax = 6;

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Grafana writes some numbers as strings. */
export function numberOf(value: unknown): number | undefined {
  const number = typeof value === "string" ? Number.parseFloat(value) : value;
  return typeof number === "number" && Number.isFinite(number) ? number : undefined;
}

/**
 * Reads an object of Grafana's JSON by dotted paths, and treats a value of the wrong type as absent. It records what was read, so that
 * every other option can be reported, including those of future versions.
 */
export class Fields {
  readonly #json: Record<string, unknown>;
  readonly #read = new Set<string>();

  constructor(json: unknown) {
    this.#json = isObject(json) ? json : {};
  }

  /** Returns a value without marking it as read. */
  peek(path: string): unknown {
    return path
      .split(".")
      .reduce<unknown>((value, key) => (isObject(value) ? value[key] : undefined), this.#json);
  }

  value(path: string): unknown {
    this.#read.add(path);
    return this.peek(path);
  }

  string(path: string): string {
    const value = this.value(path);
    return typeof value === "string" ? value : "";
  }

  number(path: string): number | undefined {
    return numberOf(this.value(path));
  }

  flag(path: string): boolean {
    return Boolean(this.value(path));
  }

  /** A single string counts as a list. */
  strings(path: string): string[] {
    return [this.value(path)].flat().filter((each) => typeof each === "string");
  }

  objects(path: string): Fields[] {
    return [this.value(path)]
      .flat()
      .filter(isObject)
      .map((each) => new Fields(each));
  }

  entries(path: string): [string, unknown][] {
    const value = this.value(path);
    return isObject(value) ? Object.entries(value) : [];
  }

  /** Returns the paths of the options that are in use and were not read, with their values. */
  unread(): [path: string, value: unknown][] {
    const visit = (value: unknown, keys: readonly string[]): [string, unknown][] => {
      const path = keys.join(".");
      if (this.#read.has(path) || unsetValues.has(value) || (Array.isArray(value) && value.length === 0))
        return [];
      if (!isObject(value) || keys.length === depthMax) return [[path, value]];
      return Object.entries(value).flatMap(([key, each]) => visit(each, [...keys, key]));
    };
    return visit(this.#json, []);
  }
}
