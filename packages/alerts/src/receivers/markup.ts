import type { Escaper } from "../template/execute.ts";
import { textOfValue } from "../template/format-value.ts";
import { HtmlEscaper, percentEncoded } from "../template/html-escaper.ts";
import { TrackedString } from "../template/tracked-string.ts";

/** The syntax of a field of a message. It creates the escaper that keeps an alert's text from being read as that syntax. */
export type Markup = () => Escaper;

/** The place in a chat message at which a value is written. */
interface Place {
  /** The end of the output so far. */
  readonly before: string;
  /** The delimiter of the span that the template has opened, such as a backtick; empty outside spans. */
  readonly span: string;
}

/** Chats have no escape for mentions, so a zero-width space breaks them. */
const separator = "\u200b";
/** The length of {@link Place.before}. It covers the URL of a link. */
const lookBehind = 2_048;

/** The `@` of a mention. That of an e-mail address, or of a segment in a URL's path, is none. */
const mention = /@(?<![a-z\d]@|:\/\/\S{1,200}\/@)(?!\s)|@(?=$|everyone|here|(?:all|channel)\b)/gi;
const tag = /<(?![\s=])/g;
/** The `]` of a Markdown link or link definition, which would hide an address behind other text. */
const maskedLink = /\](?=\(|:\s*(?:$|[a-z]*:?\/\/))/gi;

/** Escapes the three control characters of Slack's messages. */
export function slackEntities(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
}

export const html: Markup = () => new HtmlEscaper();

/**
 * Slack's mrkdwn. It has no escape for emphasis and code, which are harmless, so they stay as they are. Mattermost and Discord accept
 * the same messages, so their links are escaped too.
 */
export const slackMarkup: Markup = chatMarkup(undefined, (text, { before }) => {
  const target = /<([^\s<>|]*)$/.exec(before)?.[1];
  if (target === undefined) return slackEntities(withoutMentionsAndLinks(text, before));
  // In `<{{ .url }}|runbook>`, the value `!channel` would be a mention.
  const address = text.replaceAll(target === "" ? /^[!@#]|\|/g : /\|/g, percentEncoded);
  return slackEntities(address.replaceAll(mention, percentEncoded).replaceAll(maskedLink, percentEncoded));
});

/** The Markdown of WeCom and Teams. A backslash is not an escape in every client, so emphasis and code stay as they are. */
export const basicMarkdown: Markup = chatMarkup(undefined, (text, { before }) =>
  disabled(tag, withoutMentionsAndLinks(text, before), before),
);

/** WeCom's text messages, which may contain `<a>` and `<@name>`. */
export const taggedText: Markup = chatMarkup(undefined, (text, { before }) =>
  /<(?![\s=\u200b])[^<>]*$/.test(before)
    ? text.replaceAll(/["'<>]/g, percentEncoded)
    : disabled(tag, text, before),
);

/** https://discord.com/developers/docs/reference#message-formatting */
export const discordMarkdown: Markup = chatMarkup(/\\.|`+/g, (text, { before, span }) => {
  if (span === "" && isInLinkTarget(before)) return asLinkTarget(text);
  const inert = disabled(tag, disabled(mention, text, before), before);
  if (span !== "") return insideCode(inert, span);
  const escaped = convertParts(inert, before, {
    prose: (part) => part.replaceAll(/[\\*~`|[\]]|(?<![a-z\d])_|_(?![a-z\d])/gi, "\\$&"),
    url: (part) => part.replaceAll(maskedLink, percentEncoded),
  });
  return afterBackslash(withoutBlocks(afterBracket(escaped, before), before), before);
});

/** Telegram's values of `parse_mode`: https://core.telegram.org/bots/api#formatting-options */
export const telegramMarkups: Readonly<Record<"" | "HTML" | "Markdown" | "MarkdownV2", Markup>> = {
  "": chatMarkup(undefined, (text, { before }) => disabled(mention, text, before)),
  HTML: () => new HtmlEscaper((text) => disabled(mention, text, "")),
  MarkdownV2: chatMarkup(undefined, (text, { before }) =>
    afterBackslash(disabled(mention, text, before).replaceAll(/[\\_*[\]()~`>#+=|{}.!-]/g, "\\$&"), before),
  ),
  Markdown: chatMarkup(/\\.|`+|[*_]/g, (text, { before, span }) => {
    const inert = disabled(mention, text, before).replace(/\\$/, `\\${separator}`);
    if (span.startsWith("`")) return insideCode(inert, span);
    // This mode has no escapes inside an entity, so the entity is closed and opened again.
    if (span !== "") return inert.replaceAll(span, `${span}\\${span}${span}`);
    if (/\]\([^)]*$/.test(before)) return asLinkTarget(text);
    // The same applies to the text of a link. Only its part after the last bracket leads to the template's address.
    if (/(?<!\\)\[[^\]]*$/.test(before)) return inert.replaceAll("]", "]][");
    return afterBackslash(inert.replaceAll(/[_*`[]/g, "\\$&"), before);
  }),
};

/** @param delimiters - matches what opens and closes a span in the template's text, and escape sequences, which are skipped */
function chatMarkup(
  delimiters: RegExp | undefined,
  escapeData: (text: string, place: Place) => string,
): Markup {
  return () => {
    let [before, span] = ["", ""];
    const write = (text: string): string => {
      before = (before + text).slice(-lookBehind);
      return text;
    };
    const own = (text: string): string => {
      for (const { 0: found, index } of delimiters ? text.matchAll(delimiters) : []) {
        const isInLink = isInLinkTarget((before + text.slice(0, index)).slice(-lookBehind));
        if (found === span) span = "";
        else if (span === "" && !found.startsWith("\\") && !isInLink) span = found;
      }
      return write(text);
    };
    const data = (text: string): string => write(escapeData(text, { before, span }));
    return {
      text: own,
      value: (value) =>
        value instanceof TrackedString ? value.convert(own, data) : data(textOfValue(value)),
    };
  };
}

/** Takes the special meaning from the characters that match. A zero-width space follows them, or in a URL they are percent-encoded. */
function disabled(characters: RegExp, text: string, before: string): string {
  return convertParts(text, before, {
    prose: (part) => part.replaceAll(characters, `$&${separator}`),
    url: (part) => part.replaceAll(characters, percentEncoded),
  });
}

function withoutMentionsAndLinks(text: string, before: string): string {
  if (isInLinkTarget(before)) return asLinkTarget(text);
  return afterBracket(disabled(maskedLink, disabled(mention, text, before), before), before);
}

/** Keeps a value from becoming the target of a link whose text precedes it. */
function afterBracket(text: string, before: string): string {
  return before.endsWith("]") && text.startsWith("(") ? separator + text : text;
}

/** Code has no escapes. A block ends only at several backticks in a row, and an inline span is closed and opened again. */
function insideCode(text: string, span: string): string {
  return text.replaceAll("`", separator + (span === "`" ? "`\\``" : "`") + separator);
}

/** Keeps a line from becoming a heading or a quotation. */
function withoutBlocks(text: string, before: string): string {
  const isLineStart = /(?:^|\n) *$/.test(before);
  return text.replaceAll(/^ *(?=-?#|>)/gm, (indent, at) =>
    at > 0 || isLineStart ? indent + separator : indent,
  );
}

/** Converts the URLs in a value separately from the rest. The value may continue a URL that the output ends with. */
function convertParts(
  text: string,
  before: string,
  { prose, url }: Record<"prose" | "url", (part: string) => string>,
): string {
  const continuesUrl = /\bhttps?:\/\/[^\s<>|]*$/i.test(before);
  return text
    .split(continuesUrl ? /(^\S+|\bhttps?:\/\/\S+)/i : /(\bhttps?:\/\/\S+)/i)
    .map((part, i) => (i % 2 === 1 ? url(part) : prose(part)))
    .join("");
}

function isInLinkTarget(before: string): boolean {
  return /\]\([^\s)]*$/.test(before);
}

function asLinkTarget(text: string): string {
  return text.replaceAll(/[\s()<>\\`*]/g, percentEncoded).replaceAll(mention, percentEncoded);
}

/** A template may put a backslash before a special character itself. A second backslash would cancel it. */
function afterBackslash(escaped: string, before: string): string {
  return /(?<!\\)\\(?:\\\\)*$/.test(before) ? escaped.replace(/^\\/, "") : escaped;
}
