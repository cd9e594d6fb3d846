import { Authority } from "@mon/certificates";
import { expect, it } from "vitest";
import { certificateFactsOf } from "../src/health/certificate-facts.ts";

const day = 86_400_000;
const nowMs = Date.UTC(2026, 0, 1);

function certificateFor(days: number): string {
  return Authority.create({ name: "test", validityMs: days * day, nowMs }).authority.certificate;
}

const bundle = Buffer.from(certificateFor(30) + certificateFor(90));

it("a chain is valid until its first certificate ends, authorities until the last", () => {
  const facts = certificateFactsOf({
    callers: { cert: bundle, clientCa: bundle },
    peers: { cert: Buffer.from(certificateFor(7)), ca: bundle },
  });
  expect(facts.map(({ key, endsAtMs }) => [key, (endsAtMs - nowMs) / day])).toEqual([
    ["tls.certFile", 30],
    ["tls.clientCaFile", 90],
    ["cluster.tls.certFile", 7],
    ["cluster.tls.caFile", 90],
  ]);
  expect(certificateFactsOf({ callers: undefined, peers: undefined })).toEqual([]);
});
