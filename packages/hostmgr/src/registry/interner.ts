/** Lets hosts share one copy of equal immutable values. When it is full it starts again, so a value may then have two copies. */
export class Interner<Value> {
  readonly #values = new Map<string, Value>();
  readonly #valuesMax: number;

  constructor(valuesMax = 4_096) {
    this.#valuesMax = valuesMax;
  }

  /** Returns the value that was added with this key, or else adds the result of `create`. */
  intern(key: string, create: () => Value): Value {
    const known = this.#values.get(key);
    if (known !== undefined) return known;
    if (this.#values.size >= this.#valuesMax) this.#values.clear();
    const value = create();
    this.#values.set(key, value);
    return value;
  }
}

type Labels = ReadonlyMap<string, string>;

const labelSets = new Interner<Labels>();

/** Returns a shared map with these labels, in their order. */
export function internLabels(labels: readonly (readonly [name: string, value: string])[]): Labels {
  let key = "";
  for (const [name, value] of labels) key += `${name.length},${value.length},${name}${value}`;
  return labelSets.intern(key, () => new Map(labels));
}
