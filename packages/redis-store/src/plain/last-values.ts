import { setImmediate } from "node:timers/promises";
import { type CompiledMatchers, compareSamples, seriesKey } from "@mon/store";
import type { LatestSample } from "@mon/store/internal";
import { escapeGlob } from "../keys/glob.ts";
import { type Command, pairsOf } from "../servers/server-commands.ts";
import { type SampleJson, sampleFromJson, sampleToJson } from "./sample-json.ts";
import { setLatestScript } from "./scripts.ts";

/*
 * The hash `latest:{host}` is the catalogue of a host's series. A field is a series, `{"name":"cpu","labels":{}}`, and its value is
 * `[timestamp, kind, [value, flags]]`. Reports that disagree at that timestamp add further `[value, flags]`, and the reader folds
 * them (R4).
 */

type Entry = [timestampMs: number, kind: number, ...values: [value: SampleJson["value"], flags: number][]];

/** The most samples in one call of the script, which blocks the server while it runs. */
const samplesPerCall = 500;
/** The number of series that are handled before yielding to the event loop. */
export const seriesPerTurn = 2_000;

/** Returns the commands that record samples as the last values of their series, unless newer ones are stored (R19). */
export function lastValueCommands(
  key: string,
  samples: readonly LatestSample[],
  expireAtMs: number,
): Command[] {
  const commands: Command[] = [];
  for (let begin = 0; begin < samples.length; begin += samplesPerCall) {
    const args = samples.slice(begin, begin + samplesPerCall).flatMap((sample) => {
      const { name, labels, value } = sampleToJson(sample);
      return [
        JSON.stringify({ name, labels }),
        sample.timestampMs,
        sample.kind,
        JSON.stringify([value, sample.flags]),
      ];
    });
    commands.push(["EVAL", setLatestScript, 1, key, expireAtMs, ...args]);
  }
  return commands;
}

/** Returns the value of a series' field for one sample. */
export function lastValueEntry(sample: LatestSample): string {
  const entry: Entry = [sample.timestampMs, sample.kind, [sampleToJson(sample).value, sample.flags]];
  return JSON.stringify(entry);
}

/** Returns a glob pattern for the fields of the one metric that matchers name, or undefined if they allow several. */
export function fieldPattern({ onSeries }: CompiledMatchers): string | undefined {
  const named = onSeries.find(
    ({ label, literals, isNegated }) => label === "__name__" && literals?.size === 1 && !isNegated,
  );
  const [name] = named?.literals ?? [];
  return name === undefined ? undefined : `{"name":${escapeGlob(JSON.stringify(name))},*`;
}

/** Decodes the matching fields of a reply, in order of series key. Malformed fields are left out; the cleaner removes them. */
export async function lastValuesFrom(reply: unknown, matchers?: CompiledMatchers): Promise<LatestSample[]> {
  const found = new Map<string, LatestSample>();
  for (const [i, [field, entry]] of pairsOf(reply).entries()) {
    if ((i + 1) % seriesPerTurn === 0) await setImmediate();
    const sample = lastValueFrom(field, entry);
    if (sample !== undefined && (matchers?.matchesSeries(sample) ?? true))
      found.set(seriesKey(sample), sample);
  }
  return [...found.keys()].sort().map((key) => found.get(key)!);
}

/** Returns undefined for a malformed field, which only another program can have written. */
export function lastValueFrom(field: string, entry: string): LatestSample | undefined {
  try {
    const { name, labels }: SampleJson = JSON.parse(field);
    const [timestampMs, kind, ...values]: Entry = JSON.parse(entry);
    const winner = values
      .map(([value, flags]) => sampleFromJson({ name, labels, value, kind, flags }))
      .reduce((a, b) => (compareSamples(a, b) >= 0 ? a : b));
    return { ...winner, timestampMs };
  } catch {
    return undefined;
  }
}
