import { type AddressInfo, createServer, type Socket } from "node:net";
import { createInterface } from "node:readline";
import { TLSSocket } from "node:tls";

export interface MailServer extends Disposable {
  readonly port: number;
  /** The headers and body of each received message. */
  readonly messages: readonly string[];
  /** The recipients that were accepted, for all messages. */
  readonly recipients: readonly string[];
  /** User and password or digest of each login, with a space between them, and ` (TLS)` if the connection was encrypted. */
  readonly logins: readonly string[];
  /** Responses that reject recipients, by their addresses. */
  readonly rejections: Map<string, string>;
}

export interface MailServerOptions {
  /** With a certificate the server offers STARTTLS. */
  readonly tls?: { readonly cert: string; readonly key: string };
  /** Whether connections start with TLS instead. */
  readonly isImplicitTls?: boolean;
}

/** The challenge in the example of RFC 2195. */
const cramChallenge = "<1896.697170952@postoffice.reston.mci.net>";

/**
 * Starts a mail server that accepts all messages. It rejects the password `wrong-password`, and echoes the command when it
 * does.
 */
export async function startMailServer({
  tls,
  isImplicitTls = false,
}: MailServerOptions = {}): Promise<MailServer> {
  const [messages, recipients, logins]: [string[], string[], string[]] = [[], [], []];
  const rejections = new Map<string, string>();
  const answerTo = (line: string, isEncrypted: boolean): string => {
    if (line.startsWith("EHLO"))
      return `250-hello\r\n${tls && !isEncrypted ? "250-STARTTLS\r\n" : ""}250 AUTH PLAIN CRAM-MD5`;
    if (line === "AUTH CRAM-MD5") return `334 ${btoa(cramChallenge)}`;
    // The response to the challenge is Base64, and longer than any command without arguments.
    if (/^[\w+/=]{40,}$/.test(line)) {
      logins.push(atob(line));
      return "235 welcome";
    }
    if (line === "STARTTLS") return tls === undefined ? "502 not implemented" : "220 go on";
    const recipient = /^RCPT TO:<(.*)>/.exec(line)?.[1];
    if (recipient !== undefined && rejections.has(recipient)) return rejections.get(recipient)!;
    if (recipient !== undefined) recipients.push(recipient);
    if (!line.startsWith("AUTH PLAIN ")) return line === "QUIT" ? "221 bye" : "250 ok";
    const login = atob(line.slice("AUTH PLAIN ".length)).replaceAll("\0", " ").trim();
    logins.push(isEncrypted ? `${login} (TLS)` : login);
    return login.endsWith("wrong-password") ? `535 rejected: ${line}` : "235 welcome";
  };
  const encrypted = (socket: Socket): Socket => new TLSSocket(socket, { isServer: true, ...tls });
  const talk = (socket: Socket, greeting?: string): void => {
    const say = (line: string): void => void socket.write(`${line}\r\n`);
    let text: string[] | undefined;
    // A sender that stops, or that distrusts the certificate, resets its connection.
    const lines = createInterface(socket.on("error", () => {})).on("error", () => {});
    if (greeting !== undefined) say(greeting);
    lines.on("line", (line) => {
      if (text === undefined && line === "DATA") {
        text = [];
        say("354 go on");
      } else if (text === undefined) {
        say(answerTo(line, socket instanceof TLSSocket));
        if (line === "STARTTLS" && tls !== undefined) talk(encrypted(socket));
      } else if (line !== ".") text.push(line);
      else {
        messages.push(text.join("\n"));
        text = undefined;
        say("250 taken as 42");
      }
    });
  };
  const server = createServer((socket) => talk(isImplicitTls ? encrypted(socket) : socket, "220 ready"));
  await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  const { port } = server.address() as AddressInfo;
  return { port, messages, recipients, logins, rejections, [Symbol.dispose]: () => void server.close() };
}
