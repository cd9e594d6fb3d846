import type { IncomingMessage } from "node:http";
import { ByteBudget } from "@mon/intake";
import { parseDuration } from "@mon/promql/internal";
import { ApiError } from "@mon/query-node";
import { isOutOfRoom, mediaTypeOf, Reservation, readBody } from "@mon/rpc";
import { type ExtraFilters, extraFiltersOf, filteredQuery, filteredSelectors } from "./extra-filters.ts";

/** Maximum size of a form body, as in Prometheus. */
const bodyBytesMax = 10 * 1_048_576;
const fieldsMax = 32_768;
/** A body up to this size never waits for room. The limit on connections bounds their total. */
const smallBodyBytesMax = 262_144;
/** The larger bodies of all requests that the process is reading or answering. */
const largeBodies = new ByteBudget(64 * 1_048_576);

/** Later and earlier times are clamped to the range of `Date`. No sample lies outside of it. */
export const timeMsMax = 8_640_000_000_000_000;
/** Prometheus's `MinTime` and `MaxTime`, which its Go client and Thanos send for a range without bounds. */
const boundaryTimes: ReadonlyMap<string, number> = new Map([
  ["-292273086-05-16T16:47:06Z", -timeMsMax],
  ["292277025-08-18T07:12:54.999999999Z", timeMsMax],
]);

/** The parameters of a request, from its URL and its form body. Dispose of them when the request is answered. */
export class Parameters implements Disposable {
  readonly #values: URLSearchParams;
  readonly #reservation = new Reservation(largeBodies);

  private constructor(values: URLSearchParams) {
    this.#values = values;
  }

  /**
   * Reads the parameters. `query` and `match[]` are returned with the request's extra filters added to their selectors.
   *
   * @param selectsAll - whether the request is about all series if it has no `match[]`
   * @throws {ApiError}; a PromqlError if a query that has filters is invalid
   */
  static async of(request: IncomingMessage, selectsAll = false): Promise<Parameters> {
    const parameters = new Parameters(new URL(request.url ?? "", "http://localhost").searchParams);
    try {
      const hasForm = request.method === "POST" || request.method === "PUT";
      const form = new URLSearchParams(hasForm ? await parameters.#readForm(request) : "");
      const filters = extraFiltersOf([parameters.#values, form]);
      for (const [name, value] of form) parameters.#values.append(name, value);
      if (filters !== undefined) parameters.#filter(filters, selectsAll);
      return parameters;
    } catch (cause) {
      parameters[Symbol.dispose]();
      // Discarding the rest of the body lets a client that is still sending read the error.
      request.resume();
      throw isOutOfRoom(cause) ? new ApiError("unavailable", cause.rawMessage, { cause }) : cause;
    }
  }

  [Symbol.dispose](): void {
    this.#reservation[Symbol.dispose]();
  }

  #filter(filters: ExtraFilters, selectsAll: boolean): void {
    const values = this.#values;
    if (values.has("query")) values.set("query", filteredQuery(this.text("query"), filters));
    const selectors = [...values.getAll("match[]"), ...values.getAll("match")];
    values.delete("match[]");
    values.delete("match");
    if (selectsAll && selectors.length === 0) selectors.push('{__name__!=""}');
    for (const selector of filteredSelectors(selectors, filters)) values.append("match[]", selector);
  }

  async #readForm(request: IncomingMessage): Promise<string> {
    const isSmall = Number(request.headers["content-length"]) <= smallBodyBytesMax;
    const body = await readBody(request, bodyBytesMax, undefined, isSmall ? undefined : this.#reservation);
    if (body === undefined) throw new ApiError("bad_data", `the body is larger than ${bodyBytesMax} bytes`);
    // vmalert sends a POST with an empty body of any content type, and puts all parameters in the URL.
    if (body.length === 0) return "";
    const type = mediaTypeOf(request.headers);
    if (type !== "application/x-www-form-urlencoded") {
      throw new ApiError(
        "bad_data",
        `expected a body of type application/x-www-form-urlencoded, got ${type || "none"}`,
      );
    }
    const form = body.toString();
    if (form.split("&", fieldsMax + 1).length > fieldsMax)
      throw new ApiError("bad_data", `the body has more than ${fieldsMax} parameters: send several requests`);
    return form;
  }

  text(name: string): string {
    return this.#values.get(name) ?? "";
  }

  texts(name: string): string[] {
    return this.#values.getAll(name);
  }

  /**
   * Parses a time given in Unix seconds or RFC 3339, and returns Unix milliseconds.
   *
   * @throws {ApiError}
   */
  time(name: string, otherwiseMs?: number): number {
    const text = this.text(name);
    if (text === "" && otherwiseMs !== undefined) return otherwiseMs;
    const timeMs = timeMsOf(text);
    if (!Number.isNaN(timeMs)) return Math.max(-timeMsMax, Math.min(timeMsMax, Math.round(timeMs)));
    throw new ApiError(
      "bad_data",
      `invalid parameter "${name}": cannot parse "${text}" to a valid timestamp: write seconds since 1970, or 2026-01-31T12:00:00Z`,
    );
  }

  /**
   * Parses a duration given in seconds or like `1h30m`, and returns milliseconds.
   *
   * @throws {ApiError}
   */
  duration(name: string, otherwiseMs?: number): number {
    const text = this.text(name);
    if (text === "" && otherwiseMs !== undefined) return otherwiseMs;
    const durationMs = parseDuration(text) ?? Math.round(floatOf(text) * 1_000);
    if (!Number.isSafeInteger(durationMs)) {
      throw new ApiError(
        "bad_data",
        `invalid parameter "${name}": cannot parse "${text}" to a valid duration: write 30s or 1h30m`,
      );
    }
    if (durationMs > 0) return durationMs;
    throw new ApiError(
      "bad_data",
      `invalid parameter "${name}": zero or negative values are not accepted. Try a positive integer`,
    );
  }

  /** The parameter `lookback_delta`. As in Prometheus, zero means the default. @throws {ApiError} */
  lookBackMs(): number | undefined {
    const text = this.text("lookback_delta");
    const isDefault = text === "" || (parseDuration(text) ?? floatOf(text)) <= 0;
    return isDefault ? undefined : this.duration("lookback_delta");
  }

  /** A whole number, which may be negative. @throws {ApiError} */
  integer(name: string, otherwise: number): number {
    const text = this.text(name);
    if (text === "") return otherwise;
    if (/^[-+]?\d+$/.test(text)) return Number(text);
    throw new ApiError("bad_data", `invalid parameter "${name}": expected a whole number, got "${text}"`);
  }

  /**
   * Returns the parameter `limit`, or infinity if it is 0 or absent.
   *
   * @throws {ApiError}
   */
  limit(): number {
    const text = this.text("limit");
    if (!/^\d*$/.test(text)) {
      throw new ApiError(
        "bad_data",
        `invalid parameter "limit": expected a whole number of at least 0, got "${text}"`,
      );
    }
    return Number(text) || Number.POSITIVE_INFINITY;
  }
}

/** Reads seconds or a date. Returns NaN for anything else. */
function timeMsOf(text: string): number {
  const isDate = /^\d{4}-|^[A-Za-z]{3}[ ,]/.test(text);
  // Go accepts a comma before the fraction of a second too.
  return (
    boundaryTimes.get(text) ?? (isDate ? Date.parse(text.replace(/(?<=:\d\d),/, ".")) : floatOf(text) * 1_000)
  );
}

/** Reads a number, also in the spellings of Go's `ParseFloat` that `Number` lacks. Returns NaN for anything else. */
function floatOf(given: string): number {
  const text = given.replace(/(?<=[\da-fx])_(?=[\da-f])/gi, "");
  const sign = text.startsWith("-") ? -1 : 1;
  if (/^[-+]?inf(?:inity)?$/i.test(text)) return sign * Number.POSITIVE_INFINITY;
  const hex = /^[-+]?0x([\da-f]*)(?:\.([\da-f]*))?p([-+]?\d+)$/i.exec(text);
  if (hex === null) return text.trim() === "" ? Number.NaN : Number(text);
  const [, whole = "", fraction = "", exponent] = hex;
  return sign * Number.parseInt(whole + fraction, 16) * 2 ** (Number(exponent) - 4 * fraction.length);
}
