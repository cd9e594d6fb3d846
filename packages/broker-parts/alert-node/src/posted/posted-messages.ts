import { create } from "@bufbuild/protobuf";
import type { PostedAlert } from "@mon/alerts/internal";
import { Labels } from "@mon/promql";
import { type SharedPostedAlert, SharedPostedAlertSchema } from "@mon/proto/internal";

/** A posted alert as JSON can represent it. */
interface PlainPostedAlert extends Omit<PostedAlert, "annotations" | "labels"> {
  readonly labels: Record<string, string>;
  readonly annotations: Record<string, string>;
}

export function plainPostedAlert({ labels, annotations, ...rest }: PostedAlert): PlainPostedAlert {
  return { labels: Object.fromEntries(labels), annotations: Object.fromEntries(annotations), ...rest };
}

export function postedAlertMessage(alert: PostedAlert): SharedPostedAlert {
  return create(SharedPostedAlertSchema, {
    ...plainPostedAlert(alert),
    startsAtMs: BigInt(alert.startsAtMs),
    endsAtMs: BigInt(alert.endsAtMs),
    activeAtMs: BigInt(alert.activeAtMs),
    updatedAtMs: BigInt(alert.updatedAtMs),
    endsAtMsMax: BigInt(alert.endsAtMsMax),
  });
}

/** Converts alerts from a peer or from a file. Malformed ones are left out. */
export function postedAlertsFrom(
  given: readonly Partial<Record<keyof PostedAlert, unknown>>[],
): PostedAlert[] {
  return given.flatMap((each) => {
    const times = {
      startsAtMs: Number(each.startsAtMs),
      endsAtMs: Number(each.endsAtMs),
      activeAtMs: Number(each.activeAtMs),
      updatedAtMs: Number(each.updatedAtMs),
      endsAtMsMax: Number(each.endsAtMsMax),
    };
    const labels = pairsOf(each.labels);
    if (labels.length === 0 || !Object.values(times).every((ms) => new Date(ms).getTime() === ms)) return [];
    return {
      ...times,
      labels: Labels.from(labels),
      annotations: new Map(pairsOf(each.annotations)),
      generatorUrl: String(each.generatorUrl ?? ""),
      isTimeout: each.isTimeout === true,
      isForwarded: each.isForwarded === true,
      isRenewed: each.isRenewed === true,
    };
  });
}

function pairsOf(mapping: unknown): [string, string][] {
  return Object.entries(mapping ?? {}).filter(([, value]) => typeof value === "string");
}
