import { RefusalError, type SendResult } from "./integration.ts";
import { redact } from "./redaction.ts";
import type { Mail, SmtpError, SmtpServer, Transport } from "./transport.ts";

const answerLengthMax = 1_000;

/** The remedies for problems with TLS, in terms of the file that configures the server. */
export type TlsAdvice = Readonly<
  Record<"wrongName" | "unknownAuthority" | "noImplicitTls" | "noStartTls", string>
>;

/** An e-mail, and how to send it. */
export interface MailDelivery {
  readonly transport: Transport;
  readonly server: SmtpServer;
  readonly mail: Mail;
  readonly advice: TlsAdvice;
}

/** Sends an e-mail. @param earlier - the permanent rejections of previous attempts */
export async function deliverMail(
  delivery: MailDelivery,
  signal: AbortSignal,
  earlier: readonly SmtpError[] = [],
): Promise<SendResult> {
  const { transport, server, mail, advice } = delivery;
  const result = await transport.sendMail(server, mail, signal).catch((error: unknown) => {
    if (!(error instanceof Error)) throw error;
    const problem = tlsProblemOf(error);
    throw new RefusalError(
      shown(problem === undefined ? error.message : `${error.message}; ${advice[problem]}`, server),
      { isAboutContent: refusesText(error) },
    );
  });
  const rejected = [...earlier, ...result.rejected];
  const permanent = rejected.filter((error) => !isTemporary(error));
  const to = rejected
    .filter(isTemporary)
    .flatMap(({ recipient }) => recipient ?? [])
    .join(", ");
  const deferred = { ...delivery, mail: { ...mail, envelope: { ...mail.envelope, to } } };
  const reasons = rejected.map((error) => `${error.recipient} was rejected: ${error.response}`);
  return {
    answer: shown([...reasons, result.response].join("; "), server),
    partial: rejected.length > 0,
    retry: to === "" ? undefined : (_, retrySignal) => deliverMail(deferred, retrySignal, permanent),
  };
}

function isTemporary({ responseCode = 500 }: SmtpError): boolean {
  return responseCode < 500;
}

/** A content filter, or a limit on the size, rejects a mail after its text was sent. */
function refusesText({ command, responseCode = 0 }: SmtpError): boolean {
  return command === "DATA" && responseCode >= 500;
}

function tlsProblemOf({ message, command, responseCode }: SmtpError): keyof TlsAdvice | undefined {
  if (/altnames|cert's/.test(message)) return "wrongName";
  if (/self.signed|unable to (verify|get)/.test(message)) return "unknownAuthority";
  if (/wrong version number/.test(message)) return "noImplicitTls";
  return command === "STARTTLS" && responseCode !== undefined ? "noStartTls" : undefined;
}

/** Redacts and shortens a server response. A server may echo a rejected command, including the password in base64. */
function shown(text: string, { login }: SmtpServer): string {
  const base64 = (plain: string): string => Buffer.from(plain).toString("base64");
  const secrets =
    login === undefined
      ? []
      : [login.password, base64(login.password), base64(`\0${login.username}\0${login.password}`)];
  return redact(text, secrets).replace(/\s+/g, " ").slice(0, answerLengthMax);
}
