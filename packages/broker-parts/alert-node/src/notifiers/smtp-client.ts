import { once } from "node:events";
import type { Socket } from "node:net";
import type { Mail, MailResult, SmtpServer } from "@mon/alerts/internal";
import { dial, handshakeOptions, tlsOptionsOf } from "@mon/http-client/internal";

const connectTimeoutMs = 15_000;

/** Sends an e-mail on a connection of its own. @throws when no recipient was accepted */
export async function sendMail(server: SmtpServer, mail: Mail, signal: AbortSignal): Promise<MailResult> {
  // A broker that sends no e-mail never loads the library.
  const { createTransport } = await import("nodemailer");
  const { host, port, encryption, hello, login, timeoutMs = connectTimeoutMs } = server;
  if (!(port > 0)) throw new RangeError(`the port of the mail server ${host} is invalid`);
  const tls = handshakeOptions(host, await tlsOptionsOf(server.tls));
  const transport = createTransport({
    // nodemailer's own lookup would prefer DNS to /etc/hosts.
    getSocket: (_, done) =>
      void connect(server, signal).then((connection) => done(null, { connection }), done),
    host,
    port,
    secure: encryption === "implicit",
    requireTLS: encryption === "required",
    ignoreTLS: encryption === "off",
    tls: { rejectUnauthorized: true, ...tls },
    ...(hello !== undefined && { name: hello }),
    ...(login && { auth: { user: login.username, pass: login.password } }),
    ...(login?.method && { authMethod: login.method }),
    connectionTimeout: connectTimeoutMs,
    greetingTimeout: timeoutMs,
    socketTimeout: timeoutMs,
  });
  const sent = new AbortController();
  try {
    signal.throwIfAborted();
    const { response, rejectedErrors = [] } = await Promise.race([
      transport.sendMail({ ...mail }),
      // A broker that stops does not wait for a mail server.
      once(signal, "abort", { signal: sent.signal }).then(() => Promise.reject(signal.reason)),
    ]);
    return { response, rejected: rejectedErrors };
  } finally {
    sent.abort();
    transport.close();
  }
}

async function connect({ host, port }: SmtpServer, signal: AbortSignal): Promise<Socket> {
  const timeout = new AbortController();
  const message = `the connection to ${host} timed out after ${connectTimeoutMs / 1_000} s`;
  const timer = setTimeout(() => timeout.abort(new Error(message)), connectTimeoutMs);
  try {
    return await dial({ host, port }, AbortSignal.any([signal, timeout.signal]));
  } finally {
    clearTimeout(timer);
  }
}
