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
const lookAlikes: Readonly<Record<string, string>> = { "*": "∗", _: "＿", "~": "∼", "`": "ˋ" };
/** The length of {@link Place.before}. It covers the URL of a link. */
const lookBehind = 512;

/** Escapes `@name`, and leaves e-mail addresses and the paths of URLs intact. */
function withoutMentions(text: string): string {
  return text.replaceAll(
    /@(?<![a-z\d]@|:\/\/\S{1,200}\/@)(?!\s)|@(?=$|everyone|here|(?:all|channel)\b)/gi,
    `@${separator}`,
  );
}

/** Escapes the three control characters of Slack's messages. */
export function slackEntities(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
}

export const html: Markup = () => new HtmlEscaper();

/** Slack's mrkdwn. Mattermost and Discord accept the same messages, so their links are escaped too. */
export const slackMarkup: Markup = chatMarkup(/`+/g, (text, place) => {
  const target = /<([^\s<>|]*)$/.exec(place.before)?.[1];
  if (target === undefined) return slackEntities(withLookAlikes(text, place));
  // In `<{{ .url }}|runbook>`, the value `!channel` would be a mention.
  return slackEntities(
    withoutMentions(text.replaceAll(target === "" ? /^[!@#]|\|/g : /\|/g, percentEncoded)),
  );
});

/** The Markdown of WeCom and Teams, where a backslash is not an escape in every client. */
export const basicMarkdown: Markup = chatMarkup(/`+/g, (text, place) =>
  withoutTags(withLookAlikes(text, place)),
);

/** WeCom's text messages, which may contain `<a>` and `<@name>`. */
export const taggedText: Markup = chatMarkup(undefined, (text, { before }) =>
  /<[^<>]*$/.test(before) ? text.replaceAll(/["'<>]/g, percentEncoded) : withoutTags(text),
);

/** https://discord.com/developers/docs/reference#message-formatting */
export const discordMarkdown: Markup = chatMarkup(/\\.|`+/g, (text, { before, span }) => {
  const inert = withoutTags(withoutMentions(text));
  if (span !== "") return inert.replaceAll("`", lookAlikes["`"]!);
  if (isInUrl(before)) return asUrl(inert);
  const special = /[\\*~`|[\]]|(?<![a-z\d])_|_(?![a-z\d])/gi;
  const escaped = outsideUrls(inert, (part) => part.replaceAll(special, "\\$&"));
  return afterBackslash(withoutBlocks(escaped, before), before);
});

/** Telegram's values of `parse_mode`: https://core.telegram.org/bots/api#formatting-options */
export const telegramMarkups: Readonly<Record<"" | "HTML" | "Markdown" | "MarkdownV2", Markup>> = {
  "": chatMarkup(undefined, withoutMentions),
  HTML: () => new HtmlEscaper(withoutMentions),
  MarkdownV2: chatMarkup(undefined, (text, { before }) =>
    afterBackslash(withoutMentions(text).replaceAll(/[\\_*[\]()~`>#+=|{}.!-]/g, "\\$&"), before),
  ),
  Markdown: chatMarkup(/\\.|`+|[*_]/g, (text, { before, span }) => {
    const inert = withoutMentions(text).replace(/\\$/, `\\${separator}`);
    if (span.startsWith("`")) return inert.replaceAll("`", lookAlikes["`"]!);
    // This mode has no escapes inside an entity, so the entity is closed and opened again.
    if (span !== "") return inert.replaceAll(span, `${span}\\${span}${span}`);
    if (/\]\([^)]*$/.test(before)) return asUrl(text);
    if (/(?<!\\)\[[^\]]*$/.test(before)) return inert.replaceAll("]", "］");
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
        const isInLink = isInUrl((before + text.slice(0, index)).slice(-lookBehind));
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

/** Escapes for a syntax without escapes: a character that could open a span is replaced by one that looks like it. */
function withLookAlikes(text: string, { before, span }: Place): string {
  const replaced = (run: string): string => Array.from(run, (one) => lookAlikes[one]).join("");
  const inert = withoutMentions(text).replaceAll(/\](?=[(:]|$)/g, `]${separator}`);
  // A line break may end an inline code span.
  if (span !== "" && (span.length >= 3 || !text.includes("\n"))) return inert.replaceAll(/`+/g, replaced);
  if (isInUrl(before)) return asUrl(inert);
  const openers = /`+|\*+(?!\s)|(?<![a-z\d])[_~]+(?!\s)/gi;
  return withoutBlocks(
    outsideUrls(inert, (part) => part.replaceAll(openers, replaced)),
    before,
  );
}

function withoutTags(text: string): string {
  return text.replaceAll(/<(?![\s=])/g, `<${separator}`);
}

/** Keeps a line from becoming a heading or a quotation. */
function withoutBlocks(text: string, before: string): string {
  const isLineStart = /(?:^|\n) *$/.test(before);
  return text.replaceAll(/^ *(?=-?#|>)/gm, (indent, at) =>
    at > 0 || isLineStart ? indent + separator : indent,
  );
}

/** Chats turn a URL into a link that shows its address. Escapes in it would change that address. */
function outsideUrls(text: string, convert: (part: string) => string): string {
  return text
    .split(/(\bhttps?:\/\/[\w./:?#=&%+,;~-]+)/)
    .map((part, i) => (i % 2 === 1 ? part : convert(part)))
    .join("");
}

function isInUrl(before: string): boolean {
  return /\]\([^\s)]*$/.test(before);
}

function asUrl(text: string): string {
  return text.replaceAll(/[\s()<>\\`*]/g, percentEncoded);
}

/** A template may put a backslash before a special character itself. A second backslash would cancel it. */
function afterBackslash(escaped: string, before: string): string {
  return /(?<!\\)\\(?:\\\\)*$/.test(before) ? escaped.replace(/^\\/, "") : escaped;
}
