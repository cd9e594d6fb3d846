import type { MessageInitShape } from "@bufbuild/protobuf";
import type { SampleSchema } from "@mon/proto";
import type { Sample } from "@mon/store";
import { valueBits } from "@mon/store/internal";

const value = new Float64Array(1);
const halves = new Uint32Array(value.buffer);

/** Converts a stored sample to its wire form. It keeps the bits of a NaN, which may be Prometheus's stale marker. */
export function sampleMessage(sample: Sample): MessageInitShape<typeof SampleSchema> {
  const { name, labels, kind, flags } = sample;
  const { high, low } = valueBits(sample);
  halves[0] = low;
  halves[1] = high;
  return { name, value: value[0]!, labels: [...labels], kind, flags };
}
