import { IncomingMessage, ServerResponse } from "node:http";
import { Socket } from "node:net";
import { expect, it } from "vitest";
import { headBytesMax, IncompleteHeads } from "../src/ports/request-heads.ts";

it("closes only the oldest large incomplete heads that exceed the total", () => {
  const heads = new IncompleteHeads();
  const connect = (bytesRead: number): Socket => {
    const socket = Object.defineProperty(new Socket(), "bytesRead", { value: bytesRead });
    heads.addConnection(socket);
    return socket;
  };
  const request = (socket: Socket): ServerResponse => {
    const response = new ServerResponse(new IncomingMessage(socket));
    heads.addRequest(response.req, response);
    return response;
  };
  const [small, uploading, idle] = [connect(1_000), connect(1e7), connect(1e7)];
  request(uploading);
  request(idle).emit("finish");
  const large = Array.from({ length: 130 }, () => connect(headBytesMax));
  heads.sweep();
  const closed = [small, uploading, idle, ...large].flatMap(({ destroyed }, i) => (destroyed ? [i] : []));
  expect(closed).toEqual([3, 4]);
});
