import type { Escaper } from "./execute.ts";
import { textOfValue } from "./format-value.ts";
import { TrackedString } from "./tracked-string.ts";
import type { Value } from "./value.ts";

type State = "text" | "comment" | "tagName" | "tag" | "beforeValue" | "value" | "rawText";

/** Go's replacement for a value that is unsafe in its context. */
const rejected = "ZgotmplZ";
const entities: Readonly<Record<string, string>> = { "&": "&amp;", "<": "&lt;", ">": "&gt;", "\0": "\ufffd" };
const urlAttribute = /^(?:action|background|cite|data|formaction|poster)$|href|src|ur[il]/;

/**
 * Escapes values for their place in an HTML document, as Go's `html/template` does for text, attributes, URLs and CSS values. Go derives
 * the place from the template's syntax, and this class from the output so far. Values in scripts are rejected.
 */
export class HtmlEscaper implements Escaper {
  readonly #prepare: (text: string) => string;
  #state: State = "text";
  #element = "";
  #attribute = "";
  #isInAttributeName = false;
  /** The quote that ends the attribute's value; empty if whitespace ends it. */
  #quote = "";
  #urlPart: "start" | "path" | "query" = "start";

  /** @param prepare - is applied to values that appear as text, before they are escaped */
  constructor(prepare: (text: string) => string = (text) => text) {
    this.#prepare = prepare;
  }

  /** Like Go, this removes comments and escapes a `<` that starts no tag. */
  text(text: string): string {
    return text.replaceAll(/<!--|-->|[<-]|[^<-]+/g, (token, at: number) => {
      if (this.#state === "comment" || (this.#state === "text" && token === "<!--")) {
        this.#state = token === "-->" ? "text" : "comment";
        return "";
      }
      if (token !== "<") return this.#scan(token);
      const next = text.slice(at + 1, at + 9).toLowerCase();
      if (this.#state === "rawText" && next.startsWith(`/${this.#element}`)) this.#state = "text";
      return this.#state === "text" && !/^(?:\/?[a-z]|!doctype)/.test(next) ? "&lt;" : this.#scan(token);
    });
  }

  value(value: Value): string {
    const data = (text: string): string => this.#scan(this.#escape(text));
    if (value instanceof TrackedString && value.encoding === "html")
      return value.convert((own) => this.#scan(own), data);
    // The result of `urlquery` is not encoded a second time.
    if (
      value instanceof TrackedString &&
      value.encoding === "url" &&
      this.#state === "value" &&
      urlAttribute.test(this.#attribute)
    ) {
      this.#scan(value.underlying);
      return withEntities(value.underlying);
    }
    return data(value === undefined ? "" : textOfValue(value));
  }

  #escape(text: string): string {
    switch (this.#state) {
      case "text":
        return withEntities(this.#prepare(text));
      case "comment":
        return "";
      case "tagName":
      case "tag":
        return /^[a-z\d\s]*$/i.test(text) ? text : rejected;
      case "rawText":
        return this.#element === "style" ? cssValue(text) : rejected;
      case "beforeValue":
      case "value": {
        const escaped = withEntities(this.#attributeValue(text));
        return this.#quote === "" ? escaped.replaceAll(/[\s=`]/g, entityOf) || rejected : escaped;
      }
    }
  }

  #attributeValue(text: string): string {
    if (/^on|^srcdoc$/.test(this.#attribute)) return rejected;
    if (this.#attribute === "style") return cssValue(text);
    if (!urlAttribute.test(this.#attribute)) return text;
    if (this.#urlPart === "query") return text.replaceAll(/[^\w.~-]/gu, percentEncoded);
    if (this.#urlPart === "start" && /^(?!(?:https?|mailto):)[^/]*:/i.test(text)) return `#${rejected}`;
    return text.replaceAll(/%(?![\da-f]{2})|[^\w.~!#$&*+,/:;=?@[\]%-]/giu, percentEncoded);
  }

  /** Advances the state over output, and returns that output. */
  #scan(output: string): string {
    for (const character of output) this.#state = this.#next(character.toLowerCase());
    return output;
  }

  #next(character: string): State {
    const isSpace = " \t\n\f\r".includes(character);
    switch (this.#state) {
      case "text":
        this.#element = "";
        return character === "<" ? "tagName" : "text";
      case "tagName":
        if (isSpace || character === ">") return this.#nextInTag(character, isSpace);
        this.#element += character;
        return "tagName";
      case "tag":
        return this.#nextInTag(character, isSpace);
      case "beforeValue":
        if (isSpace) return "beforeValue";
        if (character !== '"' && character !== "'") return this.#nextInValue(character, isSpace);
        this.#quote = character;
        return "value";
      case "value":
        return this.#nextInValue(character, isSpace);
      default:
        return this.#state;
    }
  }

  #nextInTag(character: string, isSpace: boolean): State {
    const name = this.#isInAttributeName ? this.#attribute : "";
    this.#isInAttributeName = !isSpace && character !== ">" && character !== "=";
    if (this.#isInAttributeName) this.#attribute = name + character;
    if (character === ">")
      return this.#element === "script" || this.#element === "style" ? "rawText" : "text";
    if (character !== "=") return "tag";
    this.#quote = "";
    this.#urlPart = "start";
    return "beforeValue";
  }

  #nextInValue(character: string, isSpace: boolean): State {
    if (character === this.#quote) return "tag";
    if (this.#quote === "" && (isSpace || character === ">")) return this.#nextInTag(character, isSpace);
    if (character === "?" || character === "#") this.#urlPart = "query";
    else if (this.#urlPart === "start" && !isSpace) this.#urlPart = "path";
    return "value";
  }
}

/** Returns the text of an HTML fragment, without its tags. */
export function textOfHtml(html: string): string {
  const named: Readonly<Record<string, string>> = { amp: "&", gt: ">", lt: "<", quot: '"' };
  return html
    .replaceAll(/<[^<>]*>/g, "")
    .replaceAll(
      /&(?:#(\d{1,6})|(amp|gt|lt|quot));/g,
      (_, code, name) => named[name] ?? String.fromCodePoint(Number(code)),
    );
}

function withEntities(text: string): string {
  return text.replaceAll(/[&<>"'+\0]/g, entityOf);
}

function entityOf(character: string): string {
  return entities[character] ?? `&#${character.charCodeAt(0)};`;
}

function cssValue(text: string): string {
  return /["'()/;@[\\\]`{}<>\0]|--|expression|mozbinding/i.test(text) ? rejected : text;
}

/** Percent-encodes every byte of a string. */
export function percentEncoded(text: string): string {
  return Buffer.from(text).toString("hex").replaceAll(/../g, "%$&");
}
