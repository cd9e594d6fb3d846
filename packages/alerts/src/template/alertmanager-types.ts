import { asString, asStrings, getter, typed } from "./signature.ts";
import { type Functions, NamedList, NamedValue, type Struct, sortedEntries } from "./value.ts";

/** Alertmanager's `KV`: labels or annotations. */
export class KeyValues extends NamedValue {
  readonly typeName = "template.KV";
  readonly underlying: ReadonlyMap<string, string>;

  constructor(entries: Iterable<readonly [name: string, value: string]>) {
    super();
    this.underlying = new Map(entries);
  }

  protected methods(): Functions {
    // `alertname` comes first, and the other names follow in order.
    const pairs = (): Pair[] =>
      sortedEntries(this.underlying)
        .sort(([a], [b]) => Number(b === "alertname") - Number(a === "alertname"))
        .map(([Name, Value]) => ({ Name, Value }));
    return {
      ...pairMethods(pairs),
      SortedPairs: getter(
        () => new NamedList("template.Pairs", pairs(), (items) => pairMethods(() => items)),
      ),
      Remove: typed(
        [asStrings],
        (names) => new KeyValues([...this.underlying].filter(([name]) => !names.includes(name))),
      ),
    };
  }
}

type Pair = { readonly Name: string; readonly Value: string };

function pairMethods(pairs: () => readonly Pair[]): Functions {
  return {
    Names: getter(() => stringList(pairs().map(({ Name }) => Name))),
    Values: getter(() => stringList(pairs().map(({ Value }) => Value))),
    String: getter(() => Array.from(pairs(), ({ Name, Value }) => `${Name}=${Value}`).join(", ")),
  };
}

function stringList(texts: readonly string[]): NamedList<string> {
  return new NamedList("template.Strings", texts, (items) => ({
    Join: typed([asString], (separator) => items.join(separator)),
  }));
}

/** One of Alertmanager's structs `Data` and `Alert`, whose fields have other names in JSON. */
export class TaggedStruct extends NamedValue {
  readonly typeName: string;
  readonly underlying: Struct;
  readonly #json: object;

  /** @param json - the same data in the format of a webhook body */
  constructor(typeName: string, fields: Struct, json: object) {
    super();
    this.typeName = typeName;
    this.underlying = fields;
    this.#json = json;
  }

  override get json(): Struct {
    // The cast is safe: strings, numbers, arrays and plain objects are all valid template values.
    return this.#json as Struct;
  }

  protected methods(): Functions {
    return {};
  }
}

/** Alertmanager's `Alerts`. */
export function alertList(alerts: readonly TaggedStruct[]): NamedList<TaggedStruct> {
  return new NamedList("template.Alerts", alerts, (items) => ({
    Firing: getter(() => withStatus(items, "firing")),
    Resolved: getter(() => withStatus(items, "resolved")),
  }));
}

export function withStatus(alerts: readonly TaggedStruct[], status: "firing" | "resolved"): TaggedStruct[] {
  return alerts.filter(({ underlying }) => underlying.Status === status);
}
