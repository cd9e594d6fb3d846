import {
  bitsOf,
  type FamilyMetadata,
  isHostId,
  MalformedInput,
  parseNanBits,
  type SeriesSamples,
} from "./series-samples.ts";

const fieldBytesMax = 65_536;

/**
 * Applies the field `mon` of a JSON line, in which mon's export writes what labels and numbers cannot express. Unknown keys are ignored.
 *
 * @throws {MalformedInput}
 */
export function applyMonField(series: SeriesSamples, json: Buffer): SeriesSamples {
  const { host, instanceIsHost, kind, nan, metadata } = objectOf(json);
  if (host !== undefined && !(typeof host === "string" && isHostId(host)))
    throw new MalformedInput(
      `expected "mon"."host" to be a host id, got ${JSON.stringify(host).slice(0, 160)}`,
    );
  if (nan !== undefined) {
    const [bits, nanBits] = [bitsOf(series.values), parseNanBits(String(nan))];
    for (let i = 0; i < bits.length; i++) if (Number.isNaN(series.values[i])) bits[i] = nanBits;
  }
  return {
    ...series,
    hostId: host,
    instanceIsHost: instanceIsHost === true,
    kind: kind === "gauge" || kind === "counter" ? kind : undefined,
    metadata: isObject(metadata) ? metadataOf(metadata) : undefined,
  };
}

function objectOf(json: Buffer): Readonly<Record<string, unknown>> {
  try {
    const parsed: unknown = json.length <= fieldBytesMax ? JSON.parse(json.toString()) : undefined;
    if (isObject(parsed)) return parsed;
  } catch {
    // The error below covers invalid JSON, too.
  }
  throw new MalformedInput(`expected "mon" to be an object of at most ${fieldBytesMax} bytes`);
}

function metadataOf({ name, type, help, unit }: Readonly<Record<string, unknown>>): FamilyMetadata {
  const textOf = (value: unknown): string => (typeof value === "string" ? value : "");
  return { name: textOf(name), type: textOf(type), help: textOf(help), unit: textOf(unit) };
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}
