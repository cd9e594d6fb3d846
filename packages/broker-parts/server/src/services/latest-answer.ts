import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { nextQueryTurn } from "@mon/base/node";
import { HostLatestSchema, type QueryLatestResponse, QueryLatestResponseSchema } from "@mon/proto";
import { sampleMessage } from "@mon/rpc";
import type { HostLatest, SeriesSelector } from "@mon/store";
import type { LatestSample } from "@mon/store/internal";

/** Samples that are converted in one turn of the event loop, a few milliseconds. */
const samplesPerTurn = 1_000;
/** The approximate memory of the message of a value, with its labels and its encoded form. */
const valueBytes = 700;

/**
 * Builds the response of `QueryLatest`. It may have hundreds of thousands of values, so this yields to the event loop
 * regularly.
 */
export async function latestAnswer(
  hosts: readonly HostLatest[],
  rest: Omit<MessageInitShape<typeof QueryLatestResponseSchema>, "hosts" | "$typeName">,
  { signal, memory }: Pick<SeriesSelector, "signal" | "memory"> = {},
): Promise<QueryLatestResponse> {
  const answer = create(QueryLatestResponseSchema, rest);
  let left = samplesPerTurn;
  for (const { hostId, lastSeenMs, samples } of hosts) {
    const host = create(HostLatestSchema, { hostId, lastSeenMs: BigInt(lastSeenMs) });
    for (let begin = 0; begin < samples.length; begin += samplesPerTurn) {
      const values = samples.slice(begin, begin + samplesPerTurn).map(valueMessage);
      for (const value of create(HostLatestSchema, { values }).values) host.values.push(value);
      memory?.hold(valueBytes * values.length);
      left -= values.length;
      if (left > 0) continue;
      await nextQueryTurn(signal);
      signal?.throwIfAborted();
      left = samplesPerTurn;
    }
    answer.hosts.push(host);
  }
  return answer;
}

function valueMessage(sample: LatestSample) {
  return { sample: sampleMessage(sample), timestampMs: BigInt(sample.timestampMs) };
}
