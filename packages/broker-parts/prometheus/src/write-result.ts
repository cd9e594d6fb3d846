import type { Rejection } from "@mon/intake";

/** Maximum number of rejections that a response describes. */
const namedMax = 5;

/** A rejection, as a response describes it. */
export type Example = Pick<Rejection, "hostId" | "name" | "message">;

/** Counts the written and the rejected floats or histograms of a request. */
export class Tally {
  written = 0;
  rejected = 0;
  readonly examples: Example[] = [];

  add(written: number, rejected: number, examples: readonly Example[]): void {
    this.written += written;
    this.rejected += rejected;
    for (const { hostId, name, message } of examples.slice(0, namedMax - this.examples.length))
      this.examples.push({ hostId, name, message });
  }
}

/** What has become of a write request so far. */
export class WriteResult {
  readonly samples: Tally = new Tally();
  readonly histograms: Tally = new Tally();
  /** The native histograms that were stale markers. They count as float samples. */
  staleHistograms = 0;
  /** Why some samples could not be stored now, although a retry may store them. */
  refusal: string | undefined;

  /** Describes what was rejected and why. It is empty if nothing was. */
  get problem(): string {
    return [...problemsOf(this.samples, "sample"), ...problemsOf(this.histograms, "native histogram")].join(
      "\n",
    );
  }
}

function problemsOf({ rejected: count, examples }: Tally, noun: string): string[] {
  if (count === 0) return [];
  const more = count > examples.length ? "; …" : "";
  const reasons = Array.from(
    Map.groupBy(examples, ({ message }) => message),
    ([message, same]) =>
      `${[...new Set(same.map(({ hostId, name }) => `${name || "samples"} of ${hostId}`))].join(", ")}: ${message}`,
  );
  return [`${count} ${noun}${count === 1 ? "" : "s"} rejected: ${reasons.join("; ")}${more}`];
}
