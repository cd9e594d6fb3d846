import { createHmac } from "node:crypto";
import type { IncomingHttpHeaders, ServerResponse } from "node:http";
import { MemoryProvider } from "@mon/hostmgr/internal";
import { httpServer, type TestServer } from "./servers.ts";

/** A request that was received. */
export interface ReceivedRequest {
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** The other side of a webhook, with brokers that are names. */
export interface WebhookReceiver extends AsyncDisposable {
  readonly url: string;
  readonly brokers: MemoryProvider;
  readonly requests: readonly ReceivedRequest[];
}

/**
 * @param interfere - may answer a request itself, and says whether it did
 */
export async function webhookReceiver(
  secret: string,
  interfere: (response: ServerResponse) => boolean = () => false,
): Promise<WebhookReceiver> {
  const brokers = new MemoryProvider();
  const requests: ReceivedRequest[] = [];
  const options = { signal: new AbortController().signal };
  const server: TestServer = await httpServer(async (request, response) => {
    const parts: Buffer[] = [];
    for await (const part of request) parts.push(part as Buffer);
    const body = Buffer.concat(parts).toString();
    const { headers } = request;
    requests.push({ headers, body });
    if (interfere(response)) return;
    const expected = createHmac("sha256", secret).update(`${headers["mon-timestamp"]}.${body}`).digest("hex");
    if (headers["mon-signature"] !== expected) {
      response.writeHead(401).end();
      return;
    }
    const question = JSON.parse(body);
    const answers: Readonly<Record<string, () => Promise<unknown>>> = {
      create: () => brokers.create(question, options),
      delete: () => brokers.delete(question, options),
      look: async () => ({ state: await brokers.look(question.nodeId, options) }),
      list: async () => ({ nodeIds: await brokers.list(options) }),
    };
    const answer = await answers[question.action]?.();
    response.end(answer === undefined ? undefined : JSON.stringify(answer));
  });
  return {
    url: `http://127.0.0.1:${server.port}/brokers`,
    brokers,
    requests,
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}
