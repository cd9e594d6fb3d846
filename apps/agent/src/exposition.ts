import type { SampleInput } from "@mon/client";

/** Formats samples in Prometheus's text exposition format, one per line. */
export function expositionOf(samples: readonly SampleInput[]): string {
  return samples
    .map(
      ({ name, value, labels }) =>
        `${seriesOf(name, labels ?? {})} ${String(value)
          .replace(/^Infinity/, "+Inf")
          .replace("-Infinity", "-Inf")}\n`,
    )
    .join("");
}

/** Names outside the classic character set are quoted, and such a metric name moves inside the braces. */
function seriesOf(metric: string, labels: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(labels).map(
    ([name, value]) => `${/^[a-z_]\w*$/i.test(name) ? name : `"${escaped(name)}"`}="${escaped(value)}"`,
  );
  if (!/^[a-z_:][\w:]*$/i.test(metric)) return `{${[`"${escaped(metric)}"`, ...pairs].join(",")}}`;
  return pairs.length === 0 ? metric : `${metric}{${pairs.join(",")}}`;
}

function escaped(value: string): string {
  return value.replace(/\\/g, "\\\\").replace(/"/g, '\\"').replace(/\n/g, "\\n");
}
