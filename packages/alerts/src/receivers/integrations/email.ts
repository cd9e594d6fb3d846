import type { Attempt } from "../attempt.ts";
import type { ConfigEntry, IntegrationKind } from "../config-entry.ts";
import { readSmtpSettings, type SmtpSettings } from "../global-settings.ts";
import { deliverMail, type TlsAdvice } from "../mail-delivery.ts";
import { html } from "../markup.ts";
import type { FieldTemplate } from "../notification-templates.ts";
import type { SmtpServer, Transport } from "../transport.ts";

const implicitTlsPort = 465;
const advice: TlsAdvice = {
  wrongName: "set tls_config.server_name to a name in the certificate",
  unknownAuthority: "set tls_config.ca_file to the server's certificate or its authority",
  noImplicitTls: "this port does not start with TLS: set force_implicit_tls to false",
  noStartTls: "set require_tls to false to send without encryption",
};

/** E-mail by SMTP, with an HTML part, a text part or both. */
export const email: IntegrationKind = {
  sendResolved: false,
  read(entry) {
    const smtp = readSmtpSettings(entry.section, "", entry.global.smtp);
    const { host, port } = smtp.smarthost ?? entry.missing("smarthost", "global.smtp_smarthost");
    const { tls, hello, requiresTls, isImplicitTls = port === implicitTlsPort } = smtp;
    const encryption = isImplicitTls ? "implicit" : requiresTls ? "required" : "off";
    entry.require("to");
    const recipients = entry.template("to");
    const sender = entry.parse("from", smtp.from || entry.missing("from", "global.smtp_from"));
    const [htmlPart, textPart] = [entry.template("html", "email.default.html"), entry.template("text")];
    const ownHeaders = readHeaders(entry);
    const threadHeaders = entry.nested("threading", readThreading);
    if (threadHeaders && (ownHeaders.has("references") || ownHeaders.has("in-reply-to")))
      throw entry.section.error(
        "threading",
        "it cannot be combined with the headers References and In-Reply-To; remove them",
      );
    return async (attempt) => {
      const { render, transport, signal } = attempt;
      // A line break in a label must not start another header.
      const line = (template: FieldTemplate): string =>
        render(template)
          .replaceAll(/[\r\n]+/g, " ")
          .trim();
      const envelope = { from: line(sender), to: line(recipients) };
      const rendered = Object.fromEntries(
        Array.from(ownHeaders, ([name, template]) => [name, line(template)]),
      );
      const { from = envelope.from, to = envelope.to, subject = "", ...others } = rendered;
      const headers = { ...others, ...threadHeaders?.(attempt) };
      const mail = {
        envelope,
        from,
        to,
        subject,
        headers,
        text: render(textPart),
        html: render(htmlPart, html),
      };
      const server: SmtpServer = {
        host,
        port,
        encryption,
        tls,
        hello,
        timeoutMs: attempt.timeoutMs,
        login: await loginOf(smtp, transport),
      };
      return await deliverMail({ transport, server, mail, advice }, signal);
    };
  },
};

/** Returns the templates of the headers by their names in lower case. */
function readHeaders(entry: ConfigEntry): Map<string, FieldTemplate> {
  const headers = new Map<string, FieldTemplate>();
  for (const [written, text] of entry.section.stringMap("headers")) {
    const [name, field] = [written.toLowerCase(), `headers.${written}`];
    if (headers.has(name)) throw entry.section.error(field, "this header is set twice; remove one");
    if (/^content-(?:type|transfer-encoding)$/.test(name))
      entry.section.note("differs", field, "mon sets this header to match the body");
    else headers.set(name, entry.parse(field, text));
  }
  if (!headers.has("subject"))
    headers.set("subject", entry.parse("headers.Subject", '{{ template "email.default.subject" . }}'));
  return headers;
}

/** Mail programs show messages that refer to the same message id as one thread. */
function readThreading({ section }: ConfigEntry): ((attempt: Attempt) => Record<string, string>) | undefined {
  const isDaily = section.choice("thread_by_date", ["none", "daily"]) !== "none";
  if (!section.boolean("enabled", false)) return undefined;
  return ({ incidentKey, transport }) => {
    const day = isDaily ? new Date(transport.now()).toISOString().slice(0, 10) : "";
    const id = `<alert-${incidentKey.slice(0, 16)}-${day}@alertmanager>`;
    return { references: id, "in-reply-to": id };
  };
}

async function loginOf(
  { username, password, cramSecret }: SmtpSettings,
  transport: Transport,
): Promise<SmtpServer["login"]> {
  if (username === "") return undefined;
  if (password === undefined && cramSecret !== undefined)
    return { username, password: await transport.readSecret(cramSecret), method: "CRAM-MD5" };
  return { username, password: password === undefined ? "" : await transport.readSecret(password) };
}
