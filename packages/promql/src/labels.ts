import { formatLabelName } from "./syntax/literals.ts";

/** An immutable label set, sorted by name and without empty values. `__name__` is the metric name. */
export class Labels {
  static readonly empty: Labels = new Labels([]);
  /** Name, value, name, value, … */
  readonly #pairs: readonly string[];
  #key: string | undefined;
  #nameless: Labels | undefined;

  private constructor(pairs: readonly string[]) {
    this.#pairs = pairs;
  }

  /** @param labels - names and values in any order, each name once; an empty value is the same as no label */
  static from(labels: Iterable<readonly [name: string, value: string]>): Labels {
    const pairs: string[] = [];
    for (const [name, value] of labels) insert(pairs, name, value);
    return new Labels(pairs);
  }

  /** Like {@link Labels.from}, for the `{ name, value }` objects that stores use. */
  static of(labels: readonly { readonly name: string; readonly value: string }[]): Labels {
    return Labels.named("", labels);
  }

  /** Like {@link Labels.of}, and adds the metric name as `__name__`. */
  static named(
    metricName: string,
    labels: readonly { readonly name: string; readonly value: string }[],
  ): Labels {
    const sorted = pairsIfSorted(metricName, labels);
    if (sorted !== undefined) return new Labels(sorted);
    const pairs: string[] = [];
    insert(pairs, "__name__", metricName);
    for (let i = 0; i < labels.length; i++) insert(pairs, labels[i]!.name, labels[i]!.value);
    return new Labels(pairs);
  }

  /** Returns the labels that have this {@link Labels.key}. */
  static fromKey(key: string): Labels {
    const labels = new Labels(JSON.parse(key));
    labels.#key = key;
    return labels;
  }

  /** Orders series as Prometheus does: label by label. */
  static compare(a: Labels, b: Labels): number {
    const left = a.#pairs;
    const right = b.#pairs;
    const shared = Math.min(left.length, right.length);
    for (let i = 0; i < shared; i++) if (left[i] !== right[i]) return compareTexts(left[i]!, right[i]!);
    return left.length - right.length;
  }

  /** A string that uniquely identifies the label set, for use as a map key. */
  get key(): string {
    this.#key ??= JSON.stringify(this.#pairs);
    return this.#key;
  }

  /** The labels without the metric name. The result is cached, because rules request it for the same labels repeatedly. */
  get nameless(): Labels {
    // The name is first unless a label starts with a capital letter, for example.
    this.#nameless ??=
      this.#pairs[0] === "__name__"
        ? new Labels(this.#pairs.slice(2))
        : this.#filtered((name) => name !== "__name__");
    return this.#nameless;
  }

  /** The approximate memory of these labels, in bytes. It includes their strings, which other label sets may share. */
  get byteSize(): number {
    const pairs = this.#pairs;
    let bytes = 64 + 24 * pairs.length;
    for (let i = 0; i < pairs.length; i++) bytes += pairs[i]!.length;
    return bytes;
  }

  /** The value of a label; `""` when it is absent. */
  get(name: string): string {
    for (let i = 0; i < this.#pairs.length; i += 2) if (this.#pairs[i] === name) return this.#pairs[i + 1]!;
    return "";
  }

  /** Returns these labels with one label set, or removed if `value` is `""`. */
  with(name: string, value: string): Labels {
    if (this.get(name) === value) return this;
    const pairs = this.#pairs;
    let at = 0;
    while (at < pairs.length && pairs[at]! < name) at += 2;
    const replaced = pairs[at] === name ? 2 : 0;
    // The result has no spare capacity, which matters for the labels that alerts keep.
    return new Labels(
      value === "" ? pairs.toSpliced(at, replaced) : pairs.toSpliced(at, replaced, name, value),
    );
  }

  /** Returns only the named labels. */
  only(names: ReadonlySet<string>): Labels {
    return this.#filtered((name) => names.has(name));
  }

  /** Returns all labels except the named ones. */
  without(names: ReadonlySet<string>): Labels {
    return this.#filtered((name) => !names.has(name));
  }

  *[Symbol.iterator](): Generator<[name: string, value: string]> {
    for (let i = 0; i < this.#pairs.length; i += 2) yield [this.#pairs[i]!, this.#pairs[i + 1]!];
  }

  /** Serialises the labels as a JSON object. */
  toJsonText(): string {
    // Few labels need escaping, and one test of all of them is faster than a test of each.
    const pairs = needsEscaping.test(this.#pairs.join("")) ? this.#pairs.map(escaped) : this.#pairs;
    let text = "{";
    for (let i = 0; i < pairs.length; i += 2) text += `${i === 0 ? '"' : ',"'}${pairs[i]}":"${pairs[i + 1]}"`;
    return `${text}}`;
  }

  /** Formats the labels as Prometheus does in errors: `{__name__="up", job="api"}`. */
  toString(): string {
    return `{${[...this].map(([name, value]) => `${formatLabelName(name)}=${JSON.stringify(value)}`).join(", ")}}`;
  }

  #filtered(isKept: (name: string) => boolean): Labels {
    const pairs: string[] = [];
    for (let i = 0; i < this.#pairs.length; i += 2) {
      if (isKept(this.#pairs[i]!)) pairs.push(this.#pairs[i]!, this.#pairs[i + 1]!);
    }
    return pairs.length === this.#pairs.length ? this : new Labels(pairs);
  }
}

/** The fast path for stored labels, which are sorted and not empty. An array that grows would take twice the memory. */
function pairsIfSorted(metricName: string, labels: Parameters<typeof Labels.of>[0]): string[] | undefined {
  if (metricName === "") return undefined;
  const pairs = new Array<string>(2 + 2 * labels.length);
  pairs[0] = "__name__";
  pairs[1] = metricName;
  for (let i = 0; i < labels.length; i++) {
    const { name, value } = labels[i]!;
    if (value === "" || name < pairs[2 * i]!) return undefined;
    pairs[2 * i + 2] = name;
    pairs[2 * i + 3] = value;
  }
  return pairs;
}

/** Inserts a label in sorted position, unless its value is empty. Insertion sort is fast, as labels are usually in order. */
function insert(pairs: string[], name: string, value: string): void {
  if (value === "") return;
  let at = pairs.push(name, value) - 2;
  for (; at > 0 && pairs[at - 2]! > name; at -= 2) {
    pairs[at] = pairs[at - 2]!;
    pairs[at + 1] = pairs[at - 1]!;
  }
  pairs[at] = name;
  pairs[at + 1] = value;
}

const needsEscaping = /[^ !#-[\]-~]/;

/** Escapes a string for JSON, without the surrounding quotes. */
function escaped(text: string): string {
  return JSON.stringify(text).slice(1, -1);
}

function compareTexts(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
