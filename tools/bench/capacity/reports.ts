import { hostIdFromAddress } from "@mon/base/internal";
import type { EncodedReport } from "@mon/client/internal";
import { ReportWriter } from "../../../apps/agent/src/scrape/scrape-reports.ts";
import type { Series as AgentSeries } from "../../../apps/agent/src/scrape/series-cache.ts";
import { compareKeys, fieldEnd } from "../../../apps/agent/src/scrape/series-key.ts";
import type { Target } from "../kubernetes/cluster.ts";
import { intervalMs } from "../kubernetes/values.ts";

const nameField = "\x0a\x08__name__\x12";

/** Encodes one scrape of a target with the agent's own encoder. All its series must have the same `instance`, and must not end. */
export function reportsOf({ seriesIn, offsetMs }: Target, scrape: number): EncodedReport[] {
  const all = seriesIn({ first: scrape, end: scrape + 1 });
  const samples = all
    .map(({ encodedLabels, value, seed, lifetime }) => ({
      key: keyOf(encodedLabels),
      value: value(seed, scrape - lifetime.first),
    }))
    .sort((a, b) => compareKeys(a.key, b.key));
  const instance = /instance..([\d.]+:\d+)/s.exec(all[0]!.encodedLabels)![1]!;
  const reports: EncodedReport[] = [];
  const writer = new ReportWriter(hostIdFromAddress(instance), ({ encoded }) => reports.push(encoded));
  for (const { key, value } of samples)
    writer.add({ key, kind: undefined } as AgentSeries, scrape * intervalMs + offsetMs, value, false);
  writer.flush();
  return reports;
}

/** Converts labels from the encoding of remote write to the agent's key, which differs only in its tags and in the field of the name. */
function keyOf(labels: string): string {
  let key = "";
  for (let at = 0, end = 0; at < labels.length; at = end) {
    end = fieldEnd(labels, at);
    const field = labels.slice(at + 1, end);
    const nameAt = field.indexOf(nameField);
    key = nameAt < 0 ? `${key}\x1a${field}` : `\x0a${field.slice(nameAt + nameField.length)}${key}`;
  }
  return key;
}
