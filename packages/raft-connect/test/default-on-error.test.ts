import { expect, it, vi } from "vitest";
import { ConnectTransport, systemClock } from "../src/index.ts";
import { Recorder } from "./support.ts";

it("warns once of a repeated failure when there is no onError", async () => {
  using warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  const deps = { addressOf: () => "not a URL", clock: systemClock, random: { next: () => 0 } };
  await using transport = new ConnectTransport(deps, { backoffMinMs: 1, backoffMaxMs: 1 });
  const handler = new Recorder({ nodeId: "a", clusterId: "test", incarnation: 1 });
  await transport.start(handler);
  for (let failures = 1; failures <= 20; failures++) {
    transport.send("b", [{ type: "readIndex", from: "a", to: "b", term: 1, requestId: failures }]);
    await handler.until(() => handler.lost.length === failures);
    expect(warn).toHaveBeenCalledTimes(failures < 10 ? 0 : 1);
  }
  expect(warn.mock.calls[0]![0]).toContain("b cannot be reached: Invalid URL");
});
