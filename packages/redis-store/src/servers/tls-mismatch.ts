import { once } from "node:events";
import { createConnection, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { ServerAddress } from "../wire/link.ts";
import { tlsOptionsTo } from "../wire/tls-options.ts";

/** How long a probe may take, in milliseconds. */
const probeTimeoutMs = 1_000;

/** How a connection fails when only the server uses TLS, and when only the client does. */
const serverOnlySymptoms = /ECONNRESET|EPIPE|Connection is closed|Protocol error/;
const clientOnlySymptoms =
  /ETIMEDOUT|ECONNRESET|wrong version number|packet length too long|before secure TLS/;

/**
 * Finds out whether a connection has failed because only one side uses TLS. The symptoms have other causes too, so it tries the
 * other protocol. It sends no credentials. Never rejects.
 *
 * @param failure - the message of the connection's error
 * @returns the cause and the remedy, or undefined when TLS is not the cause
 */
export async function tlsMismatchOf(
  address: ServerAddress,
  usesTls: boolean,
  failure: string,
): Promise<string | undefined> {
  if (usesTls) {
    if (!clientOnlySymptoms.test(failure) || !(await respondsWithoutTls(address))) return undefined;
    return "the server does not use TLS on this port: use redis:// and no store.redis.tls settings, or name its TLS port";
  }
  if (!serverOnlySymptoms.test(failure) || !(await acceptsTls(address))) return undefined;
  return "the server requires TLS: use rediss://, or set store.redis.tls.enabled";
}

async function respondsWithoutTls({ host, port }: ServerAddress): Promise<boolean> {
  const socket = createConnection({ host, port });
  socket.write("PING\r\n");
  // A server that requires a password replies with an error, which also shows that it does not use TLS.
  return await firstEvent(socket, "data").then(
    ([reply]) => /^[+-][A-Z]+/.test(String(reply)),
    () => false,
  );
}

async function acceptsTls({ host, port }: ServerAddress): Promise<boolean> {
  // Nothing is sent after the handshake, so the certificate does not matter.
  const socket = connectTls({ host, port, ...tlsOptionsTo(host, {}), rejectUnauthorized: false });
  // A server that requires a client certificate ends the handshake with an alert.
  return await firstEvent(socket, "secureConnect").then(
    () => true,
    (error: Error) => error.message.includes("alert"),
  );
}

/** Waits for an event, and closes the socket. */
async function firstEvent(socket: Socket, event: string): Promise<unknown[]> {
  try {
    return await once(socket, event, { signal: AbortSignal.timeout(probeTimeoutMs) });
  } finally {
    socket.destroy();
  }
}
