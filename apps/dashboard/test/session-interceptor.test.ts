import { Code, ConnectError, createClient, createRouterTransport } from "@connectrpc/connect";
import { AdminService } from "@mon/proto";
import { expect, it } from "vitest";
import { sessionInterceptor } from "../src/api/session-interceptor.ts";

it("repeats a request that was refused because it crossed the creation of the first token", async () => {
  const session: { header: [string, string] | undefined; adoption?: Promise<unknown> } = {
    header: undefined,
  };
  const transport = createRouterTransport(
    ({ rpc }) =>
      rpc(AdminService.method.status, (_, { requestHeader }) => {
        if (requestHeader.has("authorization")) return { version: "1" };
        session.adoption = new Promise((resolve) => setTimeout(resolve)).then(() => {
          session.header = ["authorization", "Bearer first"];
        });
        throw new ConnectError("missing token", Code.Unauthenticated);
      }),
    { transport: { interceptors: [sessionInterceptor(session)] } },
  );
  expect(await createClient(AdminService, transport).status({})).toMatchObject({ version: "1" });
});
