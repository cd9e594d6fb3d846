import { create } from "@bufbuild/protobuf";
import { Code, createClient, createRouterTransport } from "@connectrpc/connect";
import { HostScanSchema, HostService } from "@mon/proto";
import { expect, it } from "vitest";
import { createHostService, type HostServiceDeps } from "../src/host-service.ts";
import { targetOf } from "../src/scan-target.ts";

it("a client gets INVALID_ARGUMENT for a bad request, and INTERNAL for a programming error", async () => {
  const scans: Pick<HostServiceDeps["scans"], "start"> = {
    async start(request) {
      targetOf(request);
      return create(HostScanSchema, { ranges: new Array<string>(-1) });
    },
  };
  // The call uses no other dependency.
  const service = createHostService({ scans } as HostServiceDeps);
  const client = createClient(
    HostService,
    createRouterTransport((router) => router.service(HostService, service)),
  );
  for (const ranges of [[], ["127.0.0.1/33"]])
    await expect(client.startScan({ ranges })).rejects.toMatchObject({ code: Code.InvalidArgument });
  await expect(client.startScan({ ranges: ["127.0.0.1"] })).rejects.toMatchObject({ code: Code.Internal });
});
