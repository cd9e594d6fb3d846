import { expect, it } from "vitest";
import {
  encodeFamily,
  encodeWrite,
  encodeWrite2,
  type SentSeries,
} from "../../../../tools/harness/encode-write.ts";
import { RecentMetadata } from "../src/sent-metadata.ts";
import type { WriteVersion } from "../src/series-labels.ts";
import { WriteRequest } from "../src/write-request.ts";

function metadataOf(bytes: Buffer, version: WriteVersion, recent?: RecentMetadata): unknown {
  const request = new WriteRequest(bytes, version, "sender", recent);
  Array.from(request.parts());
  return request.metadata;
}

const metadata = { type: 3, help: "Latency.", unit: "seconds" };
const latency = { name: "latency", type: "histogram", help: "Latency.", unit: "seconds" };
const bucket = (le: string, help = metadata.help): SentSeries => ({
  labels: { __name__: "latency_bucket", instance: "web-1", le },
  samples: [[1, 1]],
  metadata: { ...metadata, help },
});

it("reads the families of version 1, alone and between series", () => {
  const family = encodeFamily("latency", metadata);
  const series = encodeWrite([bucket("1"), bucket("2")]);
  expect(metadataOf(family, 1)).toEqual([latency]);
  expect(metadataOf(Buffer.concat([series, family, series]), 1)).toEqual([latency]);
});

it("reads the description of series of version 2 once a minute, and at once when it changes", () => {
  const recent = new RecentMetadata();
  const request = encodeWrite2([bucket("1"), bucket("2")]);
  expect(metadataOf(request, 2, recent)).toEqual([latency]);
  expect(metadataOf(request, 2, recent)).toEqual([]);
  expect(metadataOf(encodeWrite2([bucket("1", "Latency!")]), 2, recent)).toMatchObject([
    { help: "Latency!" },
  ]);
  recent.advance(60_000);
  expect(metadataOf(request, 2, recent)).toEqual([latency]);
});
