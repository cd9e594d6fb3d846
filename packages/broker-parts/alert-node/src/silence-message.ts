import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Silence } from "@mon/alerts/internal";
import type { SilenceMatcher, SilenceSchema } from "@mon/proto";
import type { Matcher } from "@mon/store";

/** Converts a silence to its API message. */
export function silenceMessage({
  id,
  matchers,
  startsAtMs,
  endsAtMs,
  createdBy,
  comment,
  changedBy = "",
  changedAtMs = 0,
}: Silence): MessageInitShape<typeof SilenceSchema> {
  return {
    id,
    createdBy,
    comment,
    changedBy,
    changedAtMs: BigInt(changedAtMs),
    matchers: matchers.map(({ label, type, value }) => ({ label, type, value })),
    startsAtMs: BigInt(startsAtMs),
    endsAtMs: BigInt(endsAtMs),
  };
}

/** The matchers of a request. Their types are validated when they are compiled. */
export function matchersFrom(matchers: readonly SilenceMatcher[]): Matcher[] {
  return matchers.map(({ label, type, value }) => ({ label, type: type as Matcher["type"], value }));
}
