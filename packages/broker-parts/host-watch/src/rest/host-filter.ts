import { HostRequestError } from "../host-request-error.ts";
import type { HostRow } from "../host-rows.ts";
import { sources, states } from "./answers.ts";

/**
 * Filters a list of hosts by query parameters. `state` and `source` match any of the given values, every `label=name=value`
 * must match, and `text` is searched for in the id and the addresses, ignoring case.
 */
export class HostFilter {
  readonly #states: ReadonlySet<string>;
  readonly #sources: ReadonlySet<string>;
  readonly #labels: readonly (readonly [name: string, value: string])[];
  readonly #text: string;

  /** @throws {HostRequestError} with the code `invalid` for an unknown state or source */
  constructor(query: URLSearchParams) {
    this.#states = valuesOf(query, "state", states);
    this.#sources = valuesOf(query, "source", sources);
    this.#labels = query.getAll("label").map((label) => {
      const at = label.indexOf("=");
      if (at > 0) return [label.slice(0, at), label.slice(at + 1)];
      throw new HostRequestError("invalid", { field: "label", expected: "name=value", value: label });
    });
    this.#text = (query.get("text") ?? "").toLowerCase();
  }

  matches({ hostId, state, sources = [], labels = {}, addresses = [] }: HostRow): boolean {
    return (
      (this.#states.size === 0 || (state !== undefined && this.#states.has(state))) &&
      (this.#sources.size === 0 || sources.some((source) => this.#sources.has(source))) &&
      this.#labels.every(([name, value]) => Object.hasOwn(labels, name) && labels[name] === value) &&
      (this.#text === "" || [hostId, ...addresses].some((each) => each.toLowerCase().includes(this.#text)))
    );
  }
}

function valuesOf(query: URLSearchParams, field: string, known: readonly string[]): ReadonlySet<string> {
  const values = new Set(query.getAll(field));
  for (const value of values)
    if (!known.includes(value))
      throw new HostRequestError("invalid", { field, expected: known.join(", "), value });
  return values;
}
