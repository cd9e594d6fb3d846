import type { IncomingMessage } from "node:http";
import { parseMatcher } from "@mon/alerts/internal";
import { mediaTypeOf, type Reservation, readBody } from "@mon/rpc";
import { compileMatchers, type Matcher } from "@mon/store";

/** A refusal with Alertmanager's status: 400 for a wrong type or value, and 422 for a missing field or an invalid parameter. */
export class ApiError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** vmalert sends all alerts of a rule in one request. */
export const bodyBytesMax = 8_388_608;
/** Go programs send this time for one that is not set. */
const zeroTimeMs = Date.parse("0001-01-01T00:00:00Z");
export const timeMsMax: number = Date.parse("9999-12-31T23:59:59.999Z");
/** Besides RFC 3339, Alertmanager accepts times without an offset, which are in UTC, and without seconds. */
const timePattern = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?)(Z|[+-]\d\d:?\d\d)?)?$/;

/** Reads the JSON body of a request. @throws {ApiError} */
export async function readJson(request: IncomingMessage, reservation: Reservation): Promise<JsonField> {
  const type = mediaTypeOf(request.headers);
  if (type !== "application/json")
    throw new ApiError(415, `expected the Content-Type application/json, got ${type || "none"}`);
  const body = await readBody(request, bodyBytesMax, undefined, reservation);
  if (body === undefined)
    throw new ApiError(413, `the body has more than ${bodyBytesMax} bytes: send smaller requests`);
  if (body.length === 0) throw new ApiError(422, "the request has no body");
  try {
    return new JsonField(JSON.parse(new TextDecoder().decode(body)), "body");
  } catch (error) {
    throw new ApiError(400, `the body is not JSON: ${(error as Error).message}`);
  }
}

/** A value in a JSON body, read as Go reads it: null is a missing value, and a missing value is empty. Methods throw {@link ApiError}. */
export class JsonField {
  readonly path: string;
  readonly #value: unknown;

  constructor(value: unknown, path: string) {
    this.#value = value ?? undefined;
    this.path = path;
  }

  /** Returns a field of an object. As in Go, the case of its name does not matter. */
  field(name: string): JsonField {
    const object = this.#object();
    const key =
      name in object ? name : Object.keys(object).find((each) => each.toLowerCase() === name.toLowerCase());
    return new JsonField(object[key ?? name], `${this.path}.${name}`);
  }

  required(): this {
    if (this.#value === undefined) throw new ApiError(422, `${this.path} is required`);
    return this;
  }

  list(lengthMax: number): JsonField[] {
    const items = this.#value ?? [];
    if (!Array.isArray(items)) throw this.#mismatch("a list");
    if (items.length > lengthMax)
      throw new ApiError(
        400,
        `expected ${this.path} to have at most ${lengthMax} items, got ${items.length}`,
      );
    return items.map((item, i) => new JsonField(item, `${this.path}[${i}]`));
  }

  string(): string {
    const text = this.#value ?? "";
    if (typeof text !== "string") throw this.#mismatch("a string");
    return text.toWellFormed();
  }

  stringMap(): Map<string, string> {
    return new Map(
      Object.entries(this.#object()).map(([name, value]) => [
        name.toWellFormed(),
        new JsonField(value, `${this.path}.${name.slice(0, 100)}`).string(),
      ]),
    );
  }

  boolean(fallback: boolean): boolean {
    const value = this.#value ?? fallback;
    if (typeof value !== "boolean") throw this.#mismatch("true or false");
    return value;
  }

  /** Returns undefined for a time that is not set. */
  timeMs(): number | undefined {
    if (this.string() === "") return undefined;
    const [, day = "", time = "00:00", offset = "Z"] = timePattern.exec(this.string()) ?? [];
    const ms = Date.parse(`${day}T${time.replace(",", ".")}${offset}`);
    // `Date` would read February 30 as a day in March.
    if (day === "" || Number.isNaN(ms) || !new Date(day).toISOString().startsWith(day))
      throw this.#mismatch("a time such as 2026-01-31T12:00:00Z");
    return ms <= zeroTimeMs ? undefined : Math.min(ms, timeMsMax);
  }

  #object(): Readonly<Record<string, unknown>> {
    const value = this.#value ?? {};
    if (typeof value !== "object" || Array.isArray(value)) throw this.#mismatch("an object");
    // Every object of parsed JSON is such a record.
    return value as Record<string, unknown>;
  }

  #mismatch(expected: string): ApiError {
    const value = this.#value;
    const kind = Array.isArray(value) ? "a list" : "an object";
    const found = typeof value === "object" ? kind : JSON.stringify(value).slice(0, 100);
    return new ApiError(400, `expected ${this.path} to be ${expected}, got ${found}`);
  }
}

/** Reads the matchers in the parameter `filter`. @throws {ApiError} */
export function filterOf(parameters: URLSearchParams): Matcher[] {
  try {
    const texts = parameters.getAll("filter").filter((text) => text !== "");
    const matchers = texts.map((text) => parseMatcher(text.trim()));
    compileMatchers(matchers);
    return matchers;
  } catch (error) {
    throw new ApiError(400, `filter: ${(error as Error).message}`);
  }
}

/** Reads a parameter that is true by default. As in Alertmanager, an unknown word means false. */
export function flagOf(parameters: URLSearchParams, name: string): boolean {
  return /^(|1|t|true|y|yes|on|ok|enabled|checked|selected)$/i.test(parameters.getAll(name).at(-1) ?? "");
}
