import { parseString } from "@mon/promql/internal";
import { lex, type Part, type Token } from "./lexer.ts";
import type { Branch, Command, Node, Operand, ParsedTemplate, Pipeline } from "./syntax.ts";
import { TemplateError } from "./template-error.ts";

/** Maximum nesting depth of actions and parentheses. */
const depthMax = 100;

/**
 * Parses a template of Go's `text/template`.
 *
 * @param functions - the names of the available functions
 * @param variables - the names of the predefined variables, including the `$`
 * @throws {TemplateError} for a template that Go would reject too
 */
export function parseTemplate(
  template: string,
  functions: ReadonlySet<string>,
  variables: readonly string[],
): ParsedTemplate {
  return new Parser([...lex(template)], functions, ["$", ...variables]).parse();
}

type Ending = "else" | "end" | "end of text";

class Parser {
  readonly #parts: readonly Part[];
  readonly #functions: ReadonlySet<string>;
  readonly #defined = new Map<string, readonly Node[]>();
  #variables: string[];
  #part = 0;
  #tokens: readonly Token[] = [];
  #token = 0;
  #depth = 0;
  #ranges = 0;

  constructor(parts: readonly Part[], functions: ReadonlySet<string>, variables: string[]) {
    this.#parts = parts;
    this.#functions = functions;
    this.#variables = variables;
  }

  parse(): ParsedTemplate {
    const { nodes, ending } = this.#list(true);
    if (ending !== "end of text") throw new TemplateError(`unexpected {{${ending}}}`);
    return { body: nodes, defined: this.#defined };
  }

  /** Parses nodes up to the next `else` or `end` at this nesting level. */
  #list(isTop = false): { nodes: Node[]; ending: Ending } {
    const nodes: Node[] = [];
    while (this.#part < this.#parts.length) {
      const part = this.#parts[this.#part++]!;
      if ("text" in part) {
        nodes.push({ kind: "text", text: part.text });
        continue;
      }
      this.#tokens = part.tokens;
      this.#token = 0;
      const word = this.#peek();
      if (word.type === "identifier") {
        if (word.text === "end" || word.text === "else") {
          this.#next();
          if (word.text === "end") this.#expectEnd("end");
          return { nodes, ending: word.text };
        }
        const node = this.#keyword(word.text, isTop);
        if (node !== undefined) {
          nodes.push(...node);
          continue;
        }
      }
      nodes.push({ kind: "action", pipeline: this.#pipeline("command", "end") });
    }
    return { nodes, ending: "end of text" };
  }

  /** Parses an action that starts with a keyword. Returns undefined if `word` is not one. */
  #keyword(word: string, isTop: boolean): Node[] | undefined {
    switch (word) {
      case "if":
      case "range":
      case "with":
        this.#next();
        return [this.#branch(word)];
      case "break":
      case "continue":
        this.#next();
        this.#expectEnd(word);
        if (this.#ranges === 0) throw new TemplateError(`{{${word}}} outside {{range}}`);
        return [{ kind: word }];
      case "define": {
        this.#next();
        if (!isTop) throw new TemplateError("unexpected {{define}}");
        this.#define(this.#name("define clause"), "define clause");
        return [];
      }
      case "template":
        this.#next();
        return [this.#call("template clause")];
      case "block": {
        this.#next();
        const call = this.#call("block clause");
        if (call.pipeline === undefined) throw new TemplateError("missing value for block clause");
        this.#define(call.name);
        return [call];
      }
      default:
        return undefined;
    }
  }

  #branch(kind: Branch["kind"]): Branch {
    this.#enter();
    const before = this.#variables.length;
    const pipeline = this.#pipeline(kind, "end");
    if (kind === "range") this.#ranges++;
    const { nodes: body, ending } = this.#list();
    if (kind === "range") this.#ranges--;
    let otherwise: readonly Node[] = [];
    if (ending === "else") {
      const next = this.#peek();
      if (kind !== "range" && next.type === "identifier" && next.text === kind) {
        // `else if` and `else with` share the `end` of the outer branch.
        this.#next();
        otherwise = [this.#branch(kind)];
      } else {
        this.#expectEnd("else");
        const rest = this.#list();
        if (rest.ending !== "end") {
          throw new TemplateError(rest.ending === "else" ? "expected end; found {{else}}" : "unexpected EOF");
        }
        otherwise = rest.nodes;
      }
    } else if (ending === "end of text") throw new TemplateError("unexpected EOF");
    this.#variables.length = before;
    this.#depth--;
    return { kind, pipeline, body, otherwise };
  }

  #define(name: string, clause?: string): void {
    if (clause !== undefined) this.#expectEnd(clause);
    const outer = this.#variables;
    this.#variables = ["$"];
    const { nodes, ending } = this.#list();
    this.#variables = outer;
    if (ending !== "end")
      throw new TemplateError(ending === "else" ? "unexpected {{else}}" : "unexpected EOF");
    this.#defined.set(name, nodes);
  }

  #call(clause: string): Extract<Node, { kind: "template" }> {
    const name = this.#name(clause);
    const isLast = this.#peek().type === "end";
    return { kind: "template", name, pipeline: isLast ? undefined : this.#pipeline(clause, "end") };
  }

  #name(clause: string): string {
    const token = this.#next();
    if (token.type !== "string")
      throw new TemplateError(`unexpected ${JSON.stringify(token.text)} in ${clause}`);
    return textOf(token);
  }

  #pipeline(context: string, end: "close" | "end"): Pipeline {
    const variables = this.#declaration(context);
    const commands: Command[] = [];
    for (;;) {
      const token = this.#peek();
      if (token.type === end) {
        this.#next();
        if (commands.length === 0) throw new TemplateError(`missing value for ${context}`);
        for (const [stage, [first]] of commands.entries()) {
          if (stage > 0 && ["dot", "literal", "nil"].includes(first.kind)) {
            throw new TemplateError(`non executable command in pipeline stage ${stage + 1}`);
          }
        }
        this.#variables.push(...variables.names);
        return { variables: variables.names, assigns: variables.assigns, commands };
      }
      if (token.type === "end") throw new TemplateError("unclosed left paren");
      commands.push(this.#command(context));
    }
  }

  /** Parses an optional `$x :=` or `$x =`, or `$i, $x :=` in a `range`. */
  #declaration(context: string): { names: string[]; assigns: boolean } {
    const start = this.#token;
    const names: string[] = [];
    while (this.#peek().type === "variable") {
      names.push(this.#next().text);
      const { type } = this.#peek();
      if (type === "declare" || type === "assign") {
        this.#next();
        return { names, assigns: type === "assign" };
      }
      if (type !== "comma") break;
      if (context !== "range" || names.length > 1)
        throw new TemplateError(`too many declarations in ${context}`);
      this.#next();
    }
    this.#token = start;
    return { names: [], assigns: false };
  }

  #command(context: string): Command {
    const operands: Operand[] = [];
    for (;;) {
      const { type } = this.#peek();
      if (type === "end" || type === "close") break;
      if (type === "pipe") {
        this.#next();
        break;
      }
      const operand = this.#operand(context);
      operands.push(operand);
      const { type: after, text } = this.#tokens[this.#token]!;
      if (!["close", "end", "pipe", "space"].includes(after)) {
        throw new TemplateError(`unexpected ${JSON.stringify(text)} in operand`);
      }
    }
    const [first, ...rest] = operands;
    if (first === undefined) throw new TemplateError("empty command");
    return [first, ...rest];
  }

  #operand(context: string): Operand {
    let operand = this.#term(context);
    while (this.#tokens[this.#token]!.type === "field") {
      if (operand.kind === "literal" || operand.kind === "nil") {
        throw new TemplateError(
          `unexpected . after term ${JSON.stringify(String(this.#tokens[this.#token - 1]!.text))}`,
        );
      }
      operand = { kind: "field", of: operand, name: this.#next().text.slice(1) };
    }
    return operand;
  }

  #term(context: string): Operand {
    const token = this.#next();
    switch (token.type) {
      case "identifier":
        if (token.text === "true" || token.text === "false")
          return { kind: "literal", value: token.text === "true" };
        if (token.text === "nil") return { kind: "nil" };
        if (!this.#functions.has(token.text)) throw new TemplateError(`function "${token.text}" not defined`);
        return { kind: "function", name: token.text };
      case "dot":
        return { kind: "dot" };
      case "field":
        return { kind: "field", of: { kind: "dot" }, name: token.text.slice(1) };
      case "variable":
        if (!this.#variables.includes(token.text))
          throw new TemplateError(`undefined variable "${token.text}"`);
        return { kind: "variable", name: token.text };
      case "string":
        return { kind: "literal", value: textOf(token) };
      case "character":
        return { kind: "literal", value: characterOf(token) };
      case "number":
        return { kind: "literal", value: numberOf(token) };
      case "open": {
        this.#enter();
        const pipeline = this.#pipeline("parenthesized pipeline", "close");
        this.#depth--;
        return { kind: "pipeline", pipeline };
      }
      default:
        throw new TemplateError(`unexpected ${JSON.stringify(token.text)} in ${context}`);
    }
  }

  #enter(): void {
    if (++this.#depth > depthMax)
      throw new TemplateError(`more than ${depthMax} levels of actions and brackets`);
  }

  /** Returns the next non-space token without consuming it. */
  #peek(): Token {
    while (this.#tokens[this.#token]!.type === "space") this.#token++;
    return this.#tokens[this.#token]!;
  }

  #next(): Token {
    const token = this.#peek();
    // The `end` token is never consumed, so that the parser cannot read past the action.
    if (token.type !== "end") this.#token++;
    return token;
  }

  #expectEnd(clause: string): void {
    const { type, text } = this.#peek();
    if (type !== "end") throw new TemplateError(`unexpected ${JSON.stringify(text)} in ${clause}`);
  }
}

function textOf({ text }: Token): string {
  try {
    return parseString(text);
  } catch (cause) {
    throw new TemplateError(`invalid syntax: ${text}`, { cause });
  }
}

function characterOf(token: Token): bigint {
  const characters = [...textOf(token)];
  if (characters.length !== 1) throw new TemplateError(`malformed character constant: ${token.text}`);
  return BigInt(characters[0]!.codePointAt(0)!);
}

function numberOf({ text }: Token): bigint | number {
  const digits = text.replaceAll("_", "");
  const [, sign = "", whole = ""] =
    /^([+-]?)(0[xX][\da-fA-F]+|0[bB][01]+|0[oO][0-7]+|\d+)$/.exec(digits) ?? [];
  if (whole === "") return Number(digits);
  const isOctal = /^0\d/.test(whole);
  if (isOctal && /[89]/.test(whole)) throw new TemplateError(`integer overflow: ${JSON.stringify(text)}`);
  const value = BigInt(isOctal ? `0o${whole}` : whole);
  return sign === "-" ? -value : value;
}
