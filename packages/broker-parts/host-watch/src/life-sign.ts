import { noInstance } from "@mon/store/internal";
import { ascii, decodeLabel, labelField, SampleCursor } from "./sample-cursor.ts";

/** What a report says about its host. */
export type LifeSign =
  | "alive"
  /** Prometheus no longer has the host as a target. */
  | "end"
  /** A scrape of the host failed. */
  | "failed"
  /** A rule computed the samples. */
  | "derived"
  /** No label names a host: the samples are stored under the name of their job or of their sender. */
  | "unnamed"
  | "none";

/** Where a sample comes from. */
type SampleOrigin = "host" | "rule" | "observer";

const up = ascii("up");
const probeSuccess = ascii("probe_success");
const alerts = ascii("ALERTS");
const alertsForState = ascii("ALERTS_FOR_STATE");
const colon = 0x3a;
/**
 * Prefixes of metrics about a host that others write: Prometheus about a scrape, the blackbox exporter about a probe, and
 * brokers about a check.
 */
const observerPrefixes = ["scrape_", "probe_", "mon_host_"].map(ascii);
const withoutInstance = labelField("instance", noInstance);
/** Besides `instance`, these labels name a host. */
export const hostLabelNames: readonly string[] = ["host_name", "host_id", "host"];
const hostLabels = hostLabelNames.map(ascii);
const jobLabel = ascii("job");
const systemPrefix = ascii("system_");
/** Maximum number of failed targets that are tracked per host. */
const failedTargetsMax = 64;

const cursor = new SampleCursor();

/** Classifies a sample by its name. By Prometheus's convention, only recording rules write names with a colon. */
export function originOf(sample: SampleCursor): SampleOrigin {
  for (const prefix of observerPrefixes) if (sample.nameStartsWith(prefix)) return "observer";
  return sample.nameIncludes(colon) || sample.nameIs(alerts) || sample.nameIs(alertsForState)
    ? "rule"
    : "host";
}

/**
 * Determines from a report whether its host was alive. A report alone is no proof: for a host that it cannot scrape, Prometheus
 * keeps writing `up 0` and marks the other series stale. It marks `up` stale when the host is no longer a target. The scan
 * stops at the first sample from the host itself, which is usually the very first.
 *
 * @param bytes - the canonical bytes of a fragment
 * @param failed - the host's failed targets. Any other sample for one of them must come from a rule, whatever its name
 */
export function lifeSignOf(bytes: Uint8Array, failed?: FailedTargets): LifeSign {
  let sign: LifeSign = "none";
  let isProbe = false;
  for (cursor.open(bytes); cursor.next(); ) {
    if (cursor.nameIs(up)) {
      // When a target's labels change, one report ends its former `up` and has the new one.
      if (cursor.isStale) sign = sign === "failed" ? sign : "end";
      else if (cursor.isZero) sign = "failed";
      // In a probe's report, `up` describes the probing exporter. Samples are sorted, so `up` comes after `probe_success`.
      else if (!isProbe) return "alive";
    } else if (cursor.nameIs(probeSuccess)) {
      if (!cursor.isZero && !cursor.isStale) return "alive";
      isProbe = true;
    } else if (!cursor.isStale) {
      const origin = originOf(cursor);
      if (origin === "observer") continue;
      if (isUnnamed(cursor)) return "unnamed";
      if (origin === "host" && failed?.has(cursor) !== true) return "alive";
      if (sign === "none") sign = "derived";
    }
  }
  return sign;
}

/** A quick test for whether a report may signal the end of a target. In such a report all samples are stale markers. O(1). */
export function beginsWithStaleMarker(bytes: Uint8Array): boolean {
  return cursor.open(bytes).next() && cursor.isStale;
}

/** Whether no label of a sample names a host. */
export function isUnnamed(sample: SampleCursor): boolean {
  return sample.hasLabel(withoutInstance) && !hostLabels.some((name) => sample.hasLabelNamed(name));
}

/** The encoded `instance` and `job` labels of a target. */
interface Target {
  readonly instance: Uint8Array;
  readonly job: Uint8Array | undefined;
}

/** The targets of a host whose last scrape failed, or that Prometheus has removed. */
export class FailedTargets {
  readonly #targets = new Map<string, Target>();

  get isEmpty(): boolean {
    return this.#targets.size === 0;
  }

  /** Updates the set from the `up` samples of a report. O(samples). */
  follow(bytes: Uint8Array): void {
    for (cursor.open(bytes); cursor.next(); ) {
      if (!cursor.nameIs(up)) continue;
      // The fields are copied, because the fragment's buffer is reused.
      const fields = new Map(
        cursor.labelFields().map((field) => [decodeLabel(field)[0], Uint8Array.from(field)]),
      );
      const instance = fields.get("instance");
      const job = fields.get("job");
      const key = `${instance} ${job}`;
      if (!cursor.isZero && !cursor.isStale) this.#targets.delete(key);
      else if (instance !== undefined && this.#targets.size < failedTargetsMax)
        this.#targets.set(key, { instance, job });
    }
  }

  /**
   * Whether a sample has the labels of a failed target; a rule may have dropped `job`. The Collector's machine metrics have no `job`
   * either, and may have the same `instance`, so they never count.
   */
  has(sample: SampleCursor): boolean {
    if (sample.nameStartsWith(systemPrefix)) return false;
    for (const { instance, job } of this.#targets.values()) {
      if (!sample.hasLabel(instance)) continue;
      if (!sample.hasLabelNamed(jobLabel) || (job !== undefined && sample.hasLabel(job))) return true;
    }
    return false;
  }
}
