import { expect, it } from "vitest";
import { openBlackHole } from "../../../tools/harness/black-hole.ts";
import { resolveOptions } from "../src/options.ts";
import { PeerConnection } from "../src/peer-connection.ts";
import { HandClock } from "./support.ts";

it("ends an attempt after connectTimeoutMs when its packets are dropped", async () => {
  await using hole = await openBlackHole();
  const clock = new HandClock();
  const opening = PeerConnection.open({
    peer: "b",
    url: `http://127.0.0.1:${hole.port}`,
    options: resolveOptions({ connectTimeoutMs: 5_000 }),
    tls: undefined,
    verifyPeer: undefined,
    clock,
    signal: new AbortController().signal,
  });
  clock.jump(5_000);
  await expect(opening).rejects.toThrow("no HTTP/2 within 5000 ms");
});
