import { type AddressInfo, createServer, type Socket } from "node:net";
import { createInterface } from "node:readline";

export interface MailServer extends Disposable {
  readonly port: number;
  /** Headers and text of each. */
  readonly messages: readonly string[];
  /** User and password of each login, with a space between them. */
  readonly logins: readonly string[];
}

/** A mail server that takes all messages. */
export async function startMailServer(): Promise<MailServer> {
  const [messages, logins]: [string[], string[]] = [[], []];
  const answerTo = (line: string): string => {
    if (line.startsWith("EHLO")) return "250-hello\r\n250 AUTH PLAIN";
    if (!line.startsWith("AUTH PLAIN ")) return line === "QUIT" ? "221 bye" : "250 ok";
    logins.push(atob(line.slice("AUTH PLAIN ".length)).replaceAll("\0", " ").trim());
    return "235 welcome";
  };
  const talk = async (socket: Socket): Promise<void> => {
    const say = (line: string): void => void socket.write(`${line}\r\n`);
    let text: string[] | undefined;
    say("220 ready");
    for await (const line of createInterface(socket)) {
      if (text === undefined && line === "DATA") {
        text = [];
        say("354 go on");
      } else if (text === undefined) say(answerTo(line));
      else if (line !== ".") text.push(line);
      else {
        messages.push(text.join("\n"));
        text = undefined;
        say("250 taken as 42");
      }
    }
  };
  // A sender that stops resets its connection.
  const server = createServer((socket) => void talk(socket).catch(() => {}));
  await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  const { port } = server.address() as AddressInfo;
  return { port, messages, logins, [Symbol.dispose]: () => void server.close() };
}
